name: Patroni
rollout:
  # No step sets an option, so only the changed file could do that.
  separator: _
  options:
    - read: {command: "patronictl -c /config/patroni.yml show-config | grep ^{option}: | cut -d ' ' -f 2", on: one}
