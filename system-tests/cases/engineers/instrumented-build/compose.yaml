services:
  db:
    image: redis:7
    command: [sh, -c, "/opt/report && exec redis-server --protected-mode no --appendonly yes --appendfsync always"]
    restart: always
    volumes:
      - ./report:/opt/report:ro
      - ./libvoidstar.so:/usr/lib/libvoidstar.so:ro
