name: MinIO
rank: 210
files:
  words: minio
  images: minio
  keys: MINIO_*
