name: RabbitMQ's cluster operator
role: operator
resources: [RabbitmqCluster.rabbitmq.com]
operator:
  restart: kubectl rollout restart --namespace $NAMESPACE statefulset/${POD%-*}
