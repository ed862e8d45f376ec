name: ClickHouse
rank: 170
files:
  words: clickhouse
  images: clickhouse
  keys: "<clickhouse>"
