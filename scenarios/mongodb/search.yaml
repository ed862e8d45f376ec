durable: write_concern | default('majority') == 'majority'
linearizable: write_concern | default('') == 'majority' and read_concern | default('') == 'linearizable'
detection: (election_timeout_ms | default(10000)) / 1000
# A primary that has stepped down may not stand again for 60 s.
recovery: 210
settings:
  election_timeout_ms: [3000]
commands:
  - {target: primary, words: /usr/bin/python3 admin.py step-down, switchover: true}
  - target: data
    words: /usr/bin/python3 -c "import pymongo; pymongo.MongoClient(directConnection=True).admin.command('fsync')"
  - target: replica
    words: /usr/bin/python3 -c "import pymongo; pymongo.MongoClient(directConnection=True).admin.command('replSetFreeze', 10)"
  - target: primary
    words: /usr/bin/python3 -c "import pymongo; pymongo.MongoClient(directConnection=True).other.large.insert_one(dict(value='x' * 4000000))"
