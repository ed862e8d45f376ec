name: ClickHouse
rank: 170
files:
  words: clickhouse
  keys: "<clickhouse>"
