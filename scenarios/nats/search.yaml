durable: waits_for_ack | default(true) and storage | default('file') == 'file'
# JetStream acknowledges a message before it has synced it, and so promises nothing for a power loss.
faults: {host_crash: false}
commands:
  - {target: primary, words: /usr/bin/python3 client.py step-down, switchover: true}
  - {target: data, words: nats-server --signal reload=/tmp/nats.pid}
