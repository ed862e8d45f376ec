durable: confirms | default(true)
settings:
  partition_handling: [pause_minority]
commands:
  - {target: data, words: /usr/lib/rabbitmq/bin/rabbitmq-queues rebalance quorum}
  - {target: data, words: /usr/lib/rabbitmq/bin/rabbitmqctl close_all_connections drill}
