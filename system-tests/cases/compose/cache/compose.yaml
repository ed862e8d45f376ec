services:
  db:
    image: ${IMAGE:-redis:7}
    restart: always
    command: sh /conf/start.sh
    environment:
      PASSWORD: ${PASSWORD:-first-test-secret}
    volumes: [./conf:/conf:ro]
