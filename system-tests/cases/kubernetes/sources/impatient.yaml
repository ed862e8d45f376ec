# The probe ends a server that is still loading its data.
storage: 10Gi
liveness:
  initialDelaySeconds: 1
