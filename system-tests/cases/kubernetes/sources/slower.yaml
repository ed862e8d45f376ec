liveness:
  periodSeconds: 5
