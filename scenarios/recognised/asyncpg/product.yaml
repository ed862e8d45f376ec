name: asyncpg
library: {files: [/asyncpg/], protocols: [postgresql]}
advice:
  - change: "Give asyncpg's connections a `timeout` and a `command_timeout`."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
