name: Consul
rank: 260
protocol: consul
programs: [consul]
port: 8500
# Raft, gossip, gRPC and DNS. Any other port is that of HTTP or HTTPS.
group_ports: [8300, 8301, 8302, 8502, 8503, 8600]
can_coordinate: true
needs_majority: true
release: {flag: --version}
logins: {password_variables: [CONSUL_HTTP_TOKEN], password_options: [initial_management, master]}
log: {suspected: heartbeat timeout reached, elected: election won}
# With the default `raft_multiplier` of 5, a follower stands for election after 5 to 10 s, and a split vote costs as much again.
detection: 4s
recovery: 30s
rejoins: 30s
# See https://developer.hashicorp.com/consul/api-docs/v1.9.x/features/consistency
consistency:
  promises: [{model: strict_serializable, source: Consul's documentation of its consistency modes}]
# The built-in client reads in the mode `consistent`.
linearizable: true
whole:
  - {http: /v1/status/leader, lacks: '\r\n\r\n""', flaw: knows no leader}
  - {http: /v1/status/peers, counts: '"[^"]+:\d+"', flaw: knows too few servers}
  - http: /v1/status/peers
    lists: '"[^"]+:\d+"'
    entries: Raft peers
    usually: members
    means: A server that is gone counts towards the quorum until it is removed, for example with `consul operator raft remove-peer`
advice:
  - change: Fence each write under a lock with `check-session`, so that a holder whose lock has expired changes nothing.
    cost: The application must handle a refused write, and a resource outside the server needs a fencing token that it checks itself.
    rollout:
      requires: The write must be in one transaction of `/v1/txn` with the verb `check-session` on the lock's key. The data is protected only once all holders do so.
      source: https://github.com/hashicorp/consul/blob/032c5e07e9/website/content/api-docs/txn.mdx
    helps: ["two-holders: locks=unfenced"]
    hints: {client: {locks: fenced}}
files:
  words: consul
  names: consul*.hcl consul*.json
  keys: bootstrap_expect retry_join datacenter server.bootstrapExpect connectInject CONSUL_*
  help: if it is part of a cluster of Patroni, give its machines as `hosts` in firedrill.yaml. Otherwise {describe}
