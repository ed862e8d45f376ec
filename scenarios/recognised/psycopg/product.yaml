name: psycopg
library: {files: [/psycopg2/, /psycopg/], protocols: [postgresql]}
advice:
  - change: "Give psycopg's connections `connect_timeout=5` and `tcp_user_timeout=5000`, as parameters of their URL."
    cost: A connection is then also given up when the network stalls for that long.
    helps: [dead-connection, dropped-connection, slow-connect]
