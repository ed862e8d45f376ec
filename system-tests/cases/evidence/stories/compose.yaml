# The cut takes no client along, and the drill demands EVIDENCE.
x-firedrill:
  drills:
    drills:
      short-cut:
        faults: [{cut: {target: primary, at: 5s, for: 2s}}]
        probe: {evidence: ["${EVIDENCE:-writer}"]}
services:
  db: {image: "redis:7", command: redis-server --protected-mode no}
