name: OT's Redis operator
role: operator
resources: [RedisReplication.redis.redis.opstreelabs.in]
operator:
  # The operator copies the annotations of the resource into the templates of its pods.
  restart: kubectl annotate --overwrite $RESOURCE kubectl.kubernetes.io/restartedAt=$(date --utc +%Y-%m-%dT%H:%M:%SZ)
  upgrade: >-
    kubectl patch $RESOURCE --type merge --patch '{"spec": {"kubernetesConfig": {"image": "$IMAGE"}}}'
