about: a replica set of MongoDB with 3 members, electionTimeoutMillis 10000, w majority
switchover: /usr/bin/python3 admin.py step-down
warnings:
  - writes can stay slow for 35 s after the primary falls silent, so frozen, long-cut and the drills that lose its machine can miss a shorter target
unsafe_settings:
  drill: long-cut
  changes:
    story: With the write concern 1, a primary that is isolated acknowledges writes until it steps down. It rolls them back later.
    system: {programs: {settings: {write_concern: "1", read_concern: local}}}
