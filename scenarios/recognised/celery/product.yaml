name: Celery
library: {files: [/celery/worker/], protocols: [redis, amqp]}
advice:
  - change: "Upgrade Celery's kombu to 5.4 or later, or start the worker with `--without-heartbeat --without-gossip --without-mingle`."
    cost: Without these, workers no longer tell each other about revoked tasks.
    helps: [idle-connection, no-reconnect, check-failed]
