name: PHP's pgsql or PDO
library: {files: [/pgsql.so, /pdo_pgsql.so], protocols: [postgresql]}
advice:
  - change: "Add `tcp_user_timeout=5000` to PHP's connection string, and `connect_timeout=5` for `pg_connect`. PDO overrides `connect_timeout`, so give it an `ATTR_TIMEOUT`."
    cost: A connection is then also given up when the network stalls for that long.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Use no persistent connections in PHP: leave out `PDO::ATTR_PERSISTENT` and `pg_pconnect`."
    cost: Each request then opens a connection.
    helps: [old-primary]
