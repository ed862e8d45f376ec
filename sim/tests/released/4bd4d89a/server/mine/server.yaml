about: a store with a judge and a proxy
workload: register
detection: 3s
recovery: 17s
pause: 7s
rejoins: 11s
settles: 4s
round: 2s
asynchronous: true
coordinator: judge-1
proxy: front-1
switchover: ./hand-over.sh
repairs: {volume-lost: ./join.sh}
drills:
  frozen: {story: The store hangs.}
without:
  slow-disk: the store never syncs under this load
unsafe_settings:
  drill: all-restart
  changes:
    system: {programs: {settings: {syncs: false}}}
warnings: [the judge is a single point of failure]
rejoin: ./rejoin.sh
whole_within: 2m
lag: 3s
fills_disk: true
burst: ./fill.sh
restore: {every: 1m, backup: [db-1 ./save.sh], commands: [data ./load.sh], mistake: [db-1 ./drop.sh], size: 1GB, copy_rate: 10MB}
sites: {members: {east: [db-1, judge-1], west: [db-2]}, latency: 20ms, reaction: 1m, failover: {east: [db-2 ./promote.sh]}}
