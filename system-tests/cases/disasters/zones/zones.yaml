# Makes the zones of the cluster sites that are 20 ms apart.
apiVersion: v1
kind: ConfigMap
metadata:
  name: sites
  annotations:
    firedrill/hints: "{drills: {sites: {latency: 20ms, bandwidth: 10MB}}}"
