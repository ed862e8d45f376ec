services:
  store:
    image: firedrill.test/etcd:3
    restart: always
    entrypoint: [etcd, --data-dir, /data/etcd, --listen-client-urls, "http://0.0.0.0:2379", --advertise-client-urls, "http://store:2379"]
    environment: {ETCD_AUTO_COMPACTION_RETENTION: "${RETENTION}"}
    volumes: [/data]
