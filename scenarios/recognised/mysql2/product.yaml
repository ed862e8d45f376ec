name: mysql2
library: {files: [node_modules/mysql2/], protocols: [mysql]}
advice:
  - change: "Upgrade mysql2 to 3.17.2 or later, whose pool drops a connection after a read-only error."
    cost: The query that meets the error still fails.
    helps: [old-primary]
  - change: "Give the queries of mysql2 a `timeout`, and destroy their connection after it."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
