about: MySQL with group replication, 3 members and a single primary
# A member is suspected after 5 s and expelled group_replication_member_expel_timeout later. The group looks for expired
# suspicions only every 15 s.
detection: 5s
recovery: 30s
rejoins: 30s
# Unlike a plain MySQL, a group acknowledges a write only when a majority has it.
asynchronous: false
long_outage: 0s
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
  - a primary that is isolated keeps answering reads, so long-cut shows stale reads
  - InnoDB locks a page until its direct write has ended, so slow-disk can miss its target
unsafe_settings:
  drill: machine-lost
  changes:
    story: >-
      With group_replication_bootstrap_group left on, a member that has fallen behind creates a new group after a power loss of all
      machines. The writes that it has missed are lost.
    system: {programs: {settings: {bootstraps_at_boot: true}}}
    faults:
      - cut: {target: db-3, at: 3s, for: 4s}
      - host_crash: {target: db-1, at: 6s, forever: true}
      - host_crash: {target: db-2, at: 6s, forever: true}
      - host_crash: {target: db-3, at: 6s, restart_after: 2s}
    heal_at: 10s
    duration: 30s
