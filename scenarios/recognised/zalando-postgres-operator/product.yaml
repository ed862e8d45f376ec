name: Zalando's Postgres operator
role: operator
resources: [postgresql.acid.zalan.do]
operator:
  upgrade: >-
    kubectl patch $RESOURCE --type merge --patch '{"spec": {"dockerImage": "$IMAGE"}}'
