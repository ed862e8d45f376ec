name: Knex
# Knex keeps the connections of these drivers in its own pool, which refuses the options of their pools.
library: {files: [node_modules/knex/], protocols: [postgresql, mysql], wraps: [node-postgres, mysql2]}
advice:
  - change: "Give the queries of Knex a `.timeout(MILLISECONDS)` without `cancel`, so that it drops their connection afterwards, and lower its `acquireConnectionTimeout`."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Upgrade Knex to 3.2 or later, and give its `pool` a `maxConnectionLifetimeMillis` below your RTO. Earlier releases refuse that option."
    cost: Each connection is then reopened that often.
    helps: [old-primary]
