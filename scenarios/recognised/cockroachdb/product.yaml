name: CockroachDB
rank: 180
files:
  words: cockroach cockroachdb
  images: cockroach cockroachdb
