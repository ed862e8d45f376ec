# This overrides examples/references/etcd. A leader that has restarted sends a new member its snapshot, as one with a long history does.
x-member: &member
  environment: {ETCD_QUOTA_BACKEND_BYTES: 8589934592, ETCD_SNAPSHOT_COUNT: 20}
services: {etcd1: *member, etcd2: *member, etcd3: *member}
