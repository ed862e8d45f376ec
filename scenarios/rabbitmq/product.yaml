name: RabbitMQ
rank: 120
files:
  words: rabbitmq
  names: rabbitmq*.conf rabbitmq.config advanced.config
  keys: >-
    cluster_formation.* cluster_partition_handling listeners.tcp.* loopback_users* vm_memory_high_watermark* auth.erlangCookie
    clustering RABBITMQ_*
