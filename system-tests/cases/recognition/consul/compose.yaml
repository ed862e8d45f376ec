# The image supplies only the users and the C library. The programs are those of the machine.
x-consul: &consul
  image: redis:7
  restart: always
  volumes: ["${SERVERS:-/servers}/consul/bin/consul:/usr/local/bin/consul:ro", "./tls:/tls:ro"]
  command: consul agent -server -bootstrap-expect 3 -data-dir /data -client 0.0.0.0 -retry-join c1 -retry-join c2 -retry-join c3 ${OPTIONS:-}
services:
  c1: *consul
  c2: *consul
  c3: *consul
  agent: {<<: *consul, command: consul agent -data-dir /data -client 0.0.0.0 -retry-join c1}
