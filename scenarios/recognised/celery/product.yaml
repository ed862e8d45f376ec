name: Celery
library: {files: [/celery/worker/], protocols: [redis, amqp]}
advice:
  - change: "Upgrade Celery's kombu to 5.4 or later, or start the worker with `--without-heartbeat --without-gossip --without-mingle`."
    cost: Without these, workers no longer notify each other of revoked tasks.
    helps: [idle-connection, no-reconnect, check-failed]
