about: MySQL with group replication, 3 members and a single primary
# A member is suspected after 5 s and expelled group_replication_member_expel_timeout later. The group looks for expired
# suspicions only every 15 s.
detection: 5s
recovery: 30s
rejoins: 30s
switchover: ./group.sh switch
repairs:
  volume-lost: ./group.sh join
  all-restart: ./group.sh reboot
drills:
  all-restart:
    # With group_replication_start_on_boot, each server would first look for a group, and the operator would have to wait for that.
    system:
      programs:
        machines: {db: {processes: {db: {command: mysqld --defaults-file=/data/my.cnf --super-read-only --persisted-globals-load=OFF}}}}
warnings:
  - the group does not form again by itself after all members were down, so all-restart includes an operator who reacts after 5 s
  - unsafe-settings has not shown a loss yet, so nothing proves that these drills can find one
unsafe_settings:
  drill: all-restart
  changes:
    story: If commits sync neither log, and InnoDB flushes only once a minute, a power loss of all machines loses acknowledged writes.
    system: {programs: {settings: {flush_log_at_trx_commit: 0, sync_binlog: 0, flush_log_at_timeout: 60}}}
