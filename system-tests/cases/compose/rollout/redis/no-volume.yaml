# Every new container of this Redis is empty.
services:
  db:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no --dir /tmp --appendonly no
