options:
  - read: {redis: "CONFIG GET {option}"}
