name: NATS
rank: 130
protocol: nats
programs: [nats-server]
port: 4222
needs_majority: true
release: {flag: --version}
logins: {schemes: [nats], password_options: [token, auth]}
workload: queue
# A follower stands for election after 4 to 9 s without a heartbeat, and a split vote costs another round.
detection: 3s
recovery: 20s
# TCP resumes a route up to as long after a cut as the cut lasted, and the returning server then causes an election.
rejoins: 45s
without:
  slow-disk: JetStream syncs only now and then in the background, so a short fault would have no effect
warnings:
  - the clients use a stream of their own with up to three replicas, and your streams survive as much only with `num_replicas`
  - JetStream acknowledges a message before it has synced it, so all-restart loses writes with the default settings
whole:
  - {http: /healthz, port: 8222, lacks: '"status": ?"(unavailable|error)".*', flaw: is not healthy}
files:
  words: nats
  names: nats*.conf
  keys: jetstream server_name leafnodes http_port routes config.jetstream natsBox
advice:
  - change: "Set `sync_interval: always` in the block `jetstream`, so that a message is on the disk before it is acknowledged."
    cost: Each message then waits for the disk, which lowers the throughput a lot.
    rollout:
      requires: The option needs NATS 2.10 and a restart, and a stream works only while a majority of its servers is up.
      source: https://github.com/nats-io/nats.docs/blob/master/nats-concepts/jetstream/README.md
    helps: [not-stored, lost-in-restart]
    bears_on: [loss]
    edits: [{option: sync_interval, to: always, default: 2m, under: jetstream}]
