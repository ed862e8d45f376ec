serviceName: store
appendOnly: "yes"
sidecar: false
migration: redis-cli -h store set schema 2
preparation: test -s /settings/owner
