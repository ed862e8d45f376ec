name: Npgsql
library: {files: [/Npgsql.dll], protocols: [postgresql]}
advice:
  - change: "Give Npgsql's connection string `Timeout=5;Command Timeout=5;Keepalive=5`."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Give Npgsql's connection string a `Connection Lifetime` below your RTO."
    cost: Each connection is then reopened that often.
    helps: [old-primary]
