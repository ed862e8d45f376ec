name: NATS
rank: 130
programs: [nats-server]
release: {flag: --version}
files:
  words: nats
  names: nats*.conf
  keys: jetstream server_name leafnodes http_port routes config.jetstream natsBox
