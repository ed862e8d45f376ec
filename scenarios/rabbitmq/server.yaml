about: RabbitMQ with 3 nodes and one quorum queue, with publisher confirms
workload: queue
# The followers of a quorum queue suspect a silent node at their next poll, which is up to 5 s away.
detection: 5s
recovery: 20s
rejoins: 20s
without:
  volume-lost: a node without its data cannot return until an operator has run `rabbitmqctl forget_cluster_node`
unsafe_settings:
  drill: long-cut
  changes:
    story: A client that publishes without confirms loses what it sends to a node that is cut off.
    system: {programs: {settings: {confirms: false}}}
