name: MinIO
rank: 210
files:
  words: minio
  keys: MINIO_*
