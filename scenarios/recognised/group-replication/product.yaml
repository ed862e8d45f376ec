name: MySQL group replication
role: group
needs_majority: true
group_ports: [33061]
# A member is suspected after 5 s.
detection: 5s
asynchronous: false
long_outage: 0s
needs_operator:
  - log: The member configuration is not compatible with the group configuration
    reason: MySQL refused a member that joined during a switchover, which needs `START GROUP_REPLICATION`
  - log: Timeout on wait for view after joining group
    reason: a restarted MySQL gave up joining its group after 60 s, which needs `START GROUP_REPLICATION`
