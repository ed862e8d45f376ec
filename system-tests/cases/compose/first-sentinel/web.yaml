# The application asks the sentinels in the order of its list. Without LIMIT, it waits for a silent one.
services:
  web:
    image: redis:7
    restart: always
    command: [sleep, infinity]
    environment: {LIMIT: "${LIMIT:-}"}
    volumes: ["./order.sh:/order.sh:ro"]
