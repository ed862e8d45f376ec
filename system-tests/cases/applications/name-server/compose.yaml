services:
  db: {image: "redis:7", command: "redis-server --protected-mode no"}
  app:
    image: firedrill.test/python:3
    command: [python3, -c, "from socket import *; own = socket(type=SOCK_DGRAM); own.bind(('', 53)); exit(own.recv(9))"]
    x-firedrill: {role: service}
