name: ioredis
library: {files: [node_modules/ioredis/], protocols: [redis]}
advice:
  - change: "Give ioredis a `reconnectOnError` that returns 2 for `READONLY`."
    cost: The failed command is then sent again.
    helps: [old-primary]
  - change: "Give ioredis a `socketTimeout`, with release 5.4.2 or later."
    cost: A blocking command must then wait for less than that.
    helps: [dead-connection, dropped-connection, slow-connect]
