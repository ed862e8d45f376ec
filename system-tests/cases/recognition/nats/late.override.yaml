# Two servers are a majority, and could create the stream without the third.
services:
  n3:
    command: [sh, -c, 'sleep ${DELAY:-15}; exec nats-server --config /nats.conf --name n3']
