accept:
  not-stored:
    cause: not-stored
    reason: "The cache is filled again"
    kinds: [loss]
    drills: [process-killed]
  stays-down:
    cause: stays-down
    reason: "The cache is filled again"
    rto: 90s
    drills: [process-killed]
