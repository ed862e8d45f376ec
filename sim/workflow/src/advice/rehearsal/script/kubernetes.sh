# inside COMMAND: runs a command in the container that `member` has chosen.
inside() { kubectl exec --namespace "${NAMESPACE:-$namespace}" "$pod" --container "$container" -- sh -c "$1"; }

# check_absent MEMBER POD: the steps would miss a further pod.
check_absent() {
  member "$1"
  if kubectl get pod --namespace "${NAMESPACE:-$namespace}" "$2" > /dev/null 2>&1; then fail "the test had no pod $2"; fi
}
