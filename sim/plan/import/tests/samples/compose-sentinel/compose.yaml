name: shop
x-server: &server
  image: redis:${REDIS_TAG:-7.2}
  restart: unless-stopped
  networks: [data]
  healthcheck:
    test: [CMD, redis-cli, ping]
    interval: 5s
services:
  primary:
    <<: *server
    command: redis-server /etc/redis/redis.conf --requirepass ${PASSWORD} --masterauth ${PASSWORD}
    volumes:
      - ./redis.conf:/etc/redis/redis.conf:ro
      - type: volume
        source: primary
        target: /data
    ports: ["6379:6379"]
  replica:
    <<: *server
    command: [redis-server, /etc/redis/redis.conf, --replicaof, primary, "6379", --requirepass, "${PASSWORD}", --masterauth, "${PASSWORD}"]
    volumes: ["./redis.conf:/etc/redis/redis.conf:ro"]
    deploy:
      replicas: ${REPLICAS}
    depends_on:
      primary: {condition: service_healthy}
  sentinel:
    <<: *server
    scale: 3
    environment:
      GROUP: shop
      LOGIN_PASSWORD: ${PASSWORD}
    command:
      - sh
      - -c
      - |
        cat > /tmp/sentinel.conf <<END
        sentinel resolve-hostnames yes
        sentinel monitor $$GROUP primary 6379 2
        sentinel down-after-milliseconds $$GROUP ${DOWN_AFTER}
        END
        echo "sentinel auth-pass $$GROUP $$LOGIN_PASSWORD" >> /tmp/sentinel.conf
        exec redis-server /tmp/sentinel.conf --sentinel
  web:
    image: example/storefront:4
    networks: [data]
    environment:
      CACHE_URL: redis://:${PASSWORD}@primary:6379
networks:
  data: {driver: bridge}
volumes:
  primary: {}
