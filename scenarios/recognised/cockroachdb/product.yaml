name: CockroachDB
rank: 180
files:
  words: cockroach cockroachdb
