services:
  db:
    image: valkey/valkey:9
    restart: always
    command: valkey-server --appendonly yes --protected-mode no
    volumes: ["data:/data"]
volumes: {data: {}}
