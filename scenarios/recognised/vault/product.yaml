name: Vault
rank: 240
files:
  words: vault openbao
  names: vault*.hcl
  keys: api_addr cluster_addr disable_mlock
