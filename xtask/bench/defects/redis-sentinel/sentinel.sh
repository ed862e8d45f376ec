# Starts a sentinel, which keeps its state in /data/sentinel.conf.
set -eu
if [ ! -s /data/sentinel.conf ]; then
  cat > /data/sentinel.conf <<END
sentinel monitor shop 172.28.0.11 6379 2
sentinel auth-pass shop $REDIS_PASSWORD
sentinel down-after-milliseconds shop 3000
sentinel failover-timeout shop 5000
END
fi
exec docker-entrypoint.sh redis-server /data/sentinel.conf --sentinel
