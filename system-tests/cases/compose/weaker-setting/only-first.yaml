# Only the first primary refuses writes without a replica. The case makes redis.sh read this variable.
services:
  redis-1: {environment: {NEEDED: 1}}
  redis-2: {environment: {NEEDED: 0}}
  redis-3: {environment: {NEEDED: 0}}
