# The image supplies only the users and the C library. The programs are those of the machine.
x-mq: &mq
  image: redis:7
  restart: always
  volumes: ["/usr:/usr:ro"]
  configs: [{source: rabbitmq.conf, target: /etc/rabbitmq/rabbitmq.conf}]
  environment:
    HOME: /data
    RABBITMQ_MNESIA_BASE: /data/mnesia
    RABBITMQ_LOG_BASE: /data/log
    RABBITMQ_LOGS: "-"
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: +S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -setcookie shop
  entrypoint: [/usr/lib/rabbitmq/bin/rabbitmq-server]
services:
  mq1: {<<: *mq, hostname: mq1}
  mq2: {<<: *mq, hostname: mq2}
  mq3: {<<: *mq, hostname: mq3}
configs:
  rabbitmq.conf:
    content: |
      default_user = app
      default_pass = first-secret
      cluster_formation.peer_discovery_backend = classic_config
      cluster_formation.classic_config.nodes.1 = rabbit@mq1
      cluster_formation.classic_config.nodes.2 = rabbit@mq2
      cluster_formation.classic_config.nodes.3 = rabbit@mq3
