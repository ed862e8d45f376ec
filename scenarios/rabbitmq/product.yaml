name: RabbitMQ
rank: 120
protocol: amqp
# Its program is Erlang's, so only the port tells it.
port: 5672
# A node opens these long before it takes clients.
group_ports: [4369, 25672]
needs_majority: true
logins:
  schemes: [amqp]
  files: [/etc/rabbitmq/rabbitmq.conf, /opt/bitnami/rabbitmq/etc/rabbitmq/rabbitmq.conf]
log:
  primary: "queue 'firedrill' .* -> leader in term: (\\d+)"
  refuses_writes: SIGTERM received - shutting down
  replica: "queue 'firedrill' .*(?:leader -> \\w+ in term:|detected a new leader .* in term) (\\d+)"
workload: queue
# The followers of a quorum queue suspect a silent node at their next poll, which is up to 5 s away. They elect a leader at once,
# but a new channel can publish only when Erlang has given the node up, which takes up to 1.25 times the net_ticktime of 60 s.
detection: 5s
recovery: 80s
rejoins: 20s
without:
  volume-lost: a node without its data cannot return until an operator has run `rabbitmqctl forget_cluster_node`
warnings:
  - the clients use a quorum queue of their own, and a classic queue does not survive the loss of its node
  - a leader that is isolated keeps its role but can confirm nothing, so long-cut shows two primaries without a lost write
whole:
  - {send: "", counts: ^, flaw: takes no connections}
signs:
  - {kind: boot-failed, log: [Error during startup], means: aborted its start, explains: [redundancy, outage]}
files:
  words: rabbitmq
  names: rabbitmq*.conf rabbitmq.config advanced.config
  keys: >-
    cluster_formation.* cluster_partition_handling listeners.tcp.* loopback_users* vm_memory_high_watermark* auth.erlangCookie
    clustering RABBITMQ_*
advice:
  - change: Let all nodes start together, because a node waits for its peers for only five minutes.
    cost: A readiness check must then accept a node that still waits.
    rollout:
      requires: The log lines after the error have its reason, which may be another one. With Mnesia, `force_boot` loses the newest changes of the node that stopped last. With Khepri, which is the default since 4.2, it has no effect.
      source: https://github.com/rabbitmq/rabbitmq-server/blob/04428e81e8/deps/rabbit/src/rabbit_db.erl
    helps: [boot-failed]
