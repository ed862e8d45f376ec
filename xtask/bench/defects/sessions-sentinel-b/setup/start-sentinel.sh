#!/bin/sh
set -eu

write_configuration() {
  cat > /data/sentinel.conf.new <<END
port 26379
dir /data
sentinel monitor sessions 10.61.0.11 6379 2
sentinel auth-pass sessions $REDIS_PASSWORD
sentinel down-after-milliseconds sessions 2000
sentinel failover-timeout sessions 5000
sentinel parallel-syncs sessions 1
END
  sync /data/sentinel.conf.new
  mv /data/sentinel.conf.new /data/sentinel.conf
  sync /data
}

[ -s /data/sentinel.conf ] || write_configuration
exec docker-entrypoint.sh redis-server /data/sentinel.conf --sentinel
