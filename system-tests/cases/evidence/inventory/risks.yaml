restore: {reason: A member may stay away, kinds: [redundancy]}
