services:
  node:
    build: {context: node, args: {TIMEOUT: 3000}}
    restart: on-failure
    deploy: {replicas: 6}
  create:
    image: valkey/valkey:8.1
    depends_on: [node]
    entrypoint: [sh, /create.sh]
    configs:
      - {source: create, target: /create.sh}
configs:
  create:
    content: |
      sleep 5
      valkey-cli --cluster create $$(for n in 1 2 3 4 5 6; do echo shop-node-$$n:6379; done) --cluster-replicas 1 --cluster-yes
