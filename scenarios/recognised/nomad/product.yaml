name: Nomad
rank: 250
files:
  words: nomad
  names: "*.nomad nomad*.hcl *.nomad.hcl"
  keys: datacenters
