# An expelled member tries to rejoin at once, and again after five minutes.
recovery: 420
settings:
  member_expel_timeout: [0]
commands:
  - {target: primary, words: ./group.sh switch, switchover: true}
  - {target: data, words: mysql --no-defaults -h 127.0.0.1 -u root -e 'flush local logs; flush local tables'}
  - {target: data, words: "mysql --no-defaults -h 127.0.0.1 -u root -e 'flush tables with read lock; do sleep(2)'"}
  - target: primary
    words: >-
      mysql --no-defaults -h 127.0.0.1 -u root drill
      -e "create table if not exists large (id int primary key, value longblob); replace large values (1, repeat(uuid(), 100000))"
