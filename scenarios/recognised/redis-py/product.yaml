name: redis-py
library: {files: [/redis/connection.py, /redis/__pycache__/connection.], protocols: [redis]}
advice:
  - change: "Give redis-py a `socket_timeout` and a `socket_connect_timeout`."
    cost: A blocking command must then wait for less than that.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Call `connection_pool.disconnect()` when redis-py raises `ReadOnlyError`."
    cost: The commands in flight then fail.
    helps: [old-primary]
