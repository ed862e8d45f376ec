storage: 1Gi
liveness:
  periodSeconds: 2
  initialDelaySeconds: 600
