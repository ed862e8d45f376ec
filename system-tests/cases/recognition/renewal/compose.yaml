# The certificate `renewed` outlasts `server`. With RENEWED=server, the operator installs the expired one again.
services:
  db:
    image: redis:7
    restart: always
    volumes: ["./tls:/tls:ro"]
    command: >-
      redis-server --port 0 --tls-port 6379 --tls-cert-file /tls/server.crt --tls-key-file /tls/server.key --tls-auth-clients no
      --tls-protocols TLSv1.2 --protected-mode no --unixsocket /tmp/redis
x-firedrill:
  drills: {renew: "redis-cli -e -s /tmp/redis config set tls-cert-file /tls/${RENEWED:-renewed}.crt"}
