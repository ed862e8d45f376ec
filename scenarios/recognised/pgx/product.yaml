name: pgx or lib/pq
library: {texts: [github.com/jackc/pgx, github.com/lib/pq], protocols: [postgresql]}
advice:
  - change: "Limit the lifetime of pooled connections to less than your RTO, with `SetConnMaxLifetime` or `MaxConnLifetime`."
    cost: Each connection is then reopened that often.
    helps: [old-primary, dropped-connection]
  - change: "Give each query a context with a deadline, and the URL a `connect_timeout`."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
