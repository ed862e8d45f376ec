name: node-postgres
library: {files: [node_modules/pg/], protocols: [postgresql]}
advice:
  - change: "Give the pool of node-postgres a listener for `error`, without which an idle connection that breaks terminates the process."
    cost: Such errors must then be logged by your listener.
    helps:
      - "stays-down: terminat"
      - "stays-down: ECONNRESET"
      - "back-off: terminat"
      - "back-off: ECONNRESET"
      - "Unhandled 'error' event"
  - change: "Give node-postgres a `query_timeout` and a `connectionTimeoutMillis`, and release a client with its error."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Give the pool of node-postgres a `maxLifetimeSeconds` below your RTO."
    cost: Each connection is then reopened that often.
    helps: [old-primary]
