name: keepalived
rank: 290
role: floating-address
programs: [keepalived]
files:
  words: keepalived
  names: keepalived*.conf
  keys: vrrp_* global_defs virtual_server
  help: if it is part of a cluster of Patroni, give the patroni.yml. Otherwise {describe}
