# The final failover would depend on whether the operator's only pod shares the primary's node.
apiVersion: v1
kind: ConfigMap
metadata:
  name: drills
  annotations:
    firedrill/hints: "{drills: {final_failover: false}}"
