# Experiments of Chaos Mesh for store.yaml.
apiVersion: chaos-mesh.org/v1alpha1
kind: PodChaos
metadata: {name: sidecar, namespace: shop}
spec: {action: container-kill, mode: one, containerNames: [sidecar], selector: {labelSelectors: {app: store}}}
---
apiVersion: chaos-mesh.org/v1alpha1
kind: PodChaos
metadata: {name: kill}
spec: {action: pod-kill, mode: all, selector: {pods: {shop: [store-0]}}}
---
apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata: {name: cut}
spec:
  action: partition
  direction: both
  duration: 70s
  mode: all
  selector: {namespaces: [shop], expressionSelectors: [{key: app, operator: NotIn, values: [web]}]}
