about: A StatefulSet of three pods with Redis and a sentinel each, in Kubernetes.
batch: studied
servers: [redis]
from: [manifests.yaml]
options: [--real, --rto, 25s, --rpo, 4s]
defects:
  pod-addresses:
    about: The nodes know each other by the addresses of their pods. Once all pods are replaced, their files name only addresses that are gone.
    source: OT-CONTAINER-KIT/redis-operator#1781
    changes:
      - {file: manifests.yaml, cured: "$(getent hosts \"node-${POD##*-}\" | cut -d ' ' -f 1)", weak: "$POD_IP"}
  pods-on-one-node:
    about: A rule draws the pods together instead of apart, so one node carries all copies and all sentinels.
    source: https://kubernetes.io/docs/concepts/scheduling-eviction/assign-pod-node/
    changes:
      - {file: manifests.yaml, cured: "podAntiAffinity:", weak: "podAffinity:"}
  data-outside-the-volume:
    about: Redis writes its data into the container and not into the volume. A primary that restarts is empty, and its replicas copy that.
    source: https://kubernetes.io/docs/concepts/storage/volumes/
    changes:
      - {file: manifests.yaml, cured: "--dir /data", weak: "--dir /var/tmp"}
