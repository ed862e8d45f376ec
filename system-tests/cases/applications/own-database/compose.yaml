services:
  app: {image: "redis:7", command: sleep infinity, x-firedrill: {role: service}}
  db:
    image: redis:7
    command: redis-server --protected-mode no --appendonly ${APPENDONLY:-yes} --appendfsync ${APPENDFSYNC:-always}
