name: HAProxy
rank: 270
role: proxy
proxy_rank: 10
programs: [haproxy]
release: {flag: -v}
options: {file: '\.cfg$', line: "    default-server {option} {value}", sections: [defaults]}
advice:
  - change: Add `on-marked-down shutdown-sessions` to the servers, so that no client stays connected to a former primary.
    cost: A check that fails by mistake then ends all sessions of that server.
    rollout: &reload
      requires: A proxy with an invalid file does not start. After a reload, open sessions keep the old process and its settings until they end.
      source: https://github.com/haproxy/haproxy/blob/master/doc/management.txt
    helps: [after-failover, old-primary, dead-connection]
    bears_on: [outage, application, split-brain]
    edits: [{option: on-marked-down, to: shutdown-sessions, default: none}]
  - change: Check the servers with `inter {time}s`, `fall 3` and `rise 2` at most, so that the proxy follows a failover sooner.
    cost: The servers then get more checks, and a short stall takes one out of service.
    rollout: *reload
    values: {time: {usual: 1, formula: "[[rto // 15, 1] | max, 3] | min"}}
    helps: [after-failover, after-return]
    bears_on: [outage, application]
    edits: [{option: inter, to: "{time}s", above: "{time}s", unit: ms, default: 2s}, {option: fall, to: 3, above: 3}, {option: rise, to: 2, above: 2}]
  - change: Give the servers `resolvers` and `init-addr last,libc,none`, so that the proxy starts without them and follows their new addresses.
    cost: The proxy then depends on DNS while it runs.
    rollout: *reload
    helps: [could not resolve address, new-address]
