name: PHP's mysqli or PDO
library: {files: [/mysqli.so, /pdo_mysql.so], protocols: [mysql]}
advice:
  - change: "Set `mysqlnd.net_read_timeout = 5` and `default_socket_timeout = 5` in `php.ini`, and give PDO an `ATTR_TIMEOUT`."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Use no persistent connections in PHP: leave out `PDO::ATTR_PERSISTENT`, and `p:` before the host."
    cost: Each request then opens a connection.
    helps: [old-primary]
