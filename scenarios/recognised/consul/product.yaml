name: Consul
rank: 260
role: coordinator
programs: [consul]
port: 8500
release: {flag: --version}
files:
  words: consul
  names: consul*.hcl consul*.json
  keys: bootstrap_expect retry_join datacenter server.bootstrapExpect connectInject CONSUL_*
  help: if it is part of a cluster of Patroni, give the patroni.yml. Otherwise {describe}
