about: a replica set of MongoDB with 3 members, electionTimeoutMillis 10000, w majority
switchover: /usr/bin/python3 admin.py step-down
warnings:
  - after the primary's machine is lost, each write can take 2 s until 35 s have passed, so some seeds of machine-lost and similar drills miss their target
unsafe_settings:
  drill: long-cut
  changes:
    story: With the write concern 1, a primary that is cut off acknowledges writes until it steps down. It rolls them back later.
    system: {programs: {settings: {write_concern: "1", read_concern: local}}}
