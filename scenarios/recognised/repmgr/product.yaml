name: repmgr
role: manager
programs: [repmgrd]
release: {flag: --version}
log:
  suspected: unable to connect to upstream node
  declared: unable to reconnect to node
  elected: will now promote itself
witness:
  log: witness monitoring connection to primary node
  databases: select datname from pg_database where datallowconn and not datistemplate
  ask: select 1 from repmgr.nodes where type = 'witness' and node_id = repmgr.get_local_node_id()
advice_from: postgresql
advice:
  - change: >-
      Let a former primary ask the other nodes for their roles before it starts PostgreSQL, and run `repmgr node rejoin --force-rewind`
      if another one has taken over. repmgrd does not do that.
    cost: The rewind discards the writes that only the former primary has.
    rollout:
      requires: "`pg_rewind` needs `wal_log_hints` or data checksums. The rejoin needs a server that has shut down cleanly, which after a crash takes a recovery such as that of `postgres --single`. A changed script needs a restart, which on the primary is an outage without a switchover."
      source: https://github.com/EnterpriseDB/repmgr/blob/master/doc/repmgr-node-rejoin.xml
    helps: [old-primary-returned, "two-primaries: second=restarted"]
