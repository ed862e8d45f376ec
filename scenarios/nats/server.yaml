about: NATS JetStream with 3 servers and one stream of 3 replicas
switchover: /usr/bin/python3 client.py step-down
without:
  disk-hangs: JetStream syncs only every two minutes, so it would not notice a hang of this length
drills:
  slow-disk:
    # JetStream syncs only now and then in the background, so a shorter fault would have no effect.
    story: Each sync of the disk of the primary takes 200 ms longer for 130 s. No failover should follow.
    faults:
      - disk: {target: primary, at: 3s..4s, for: 130s, harm: {slow: 200ms}}
    heal_at: 135s
    duration: 140s
warnings:
  - JetStream acknowledges a message before it has synced it, so all-restart loses writes with the default settings
unsafe_settings:
  drill: long-cut
  changes:
    story: A client that publishes without waiting for the stream's acknowledgement loses what it sends to a server that is isolated.
    system: {programs: {settings: {waits_for_ack: false}}}
