name: Redis
rollout:
  options:
    - read: {redis: "CONFIG GET {option}"}
