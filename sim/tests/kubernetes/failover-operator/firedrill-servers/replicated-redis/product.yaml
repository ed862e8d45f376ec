name: Redis Operator
role: operator
resources: [ReplicatedRedis.firedrill.test]
settings: {failover_delay: 0}
# A new leader waits up to 7 s for the Lease, and then for the delay.
recovery: 15 + failover_delay
switchover: >-
  kubectl get pods --namespace $NAMESPACE --selector role=replica --output jsonpath='{.items[0].metadata.name}' > successor;
  kubectl patch $RESOURCE --subresource status --type merge --patch "{\"status\": {\"targetPrimary\": \"$(cat successor)\"}}"
operator:
  restart: kubectl annotate --overwrite $RESOURCE restartedAt=$(date +%s)
  upgrade: >-
    kubectl patch $RESOURCE --type merge --patch '{"spec": {"image": "$IMAGE"}}'
  finished: kubectl wait $RESOURCE --for jsonpath='{.status.phase}=Healthy'
