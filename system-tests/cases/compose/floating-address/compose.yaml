# Two proxies share an address. With ROUTER=52, the second one does not hear the first after its restart, and takes the address too.
x-firedrill:
  client: {protocol: redis, servers: ["172.28.0.100:6379"]}
x-proxy: &proxy
  image: redis:7
  restart: always
  cap_add: [NET_ADMIN]
  # The programs are those of the machine.
  volumes: ["/usr/sbin:/usr/sbin:ro", "/usr/lib/x86_64-linux-gnu:/usr/lib/x86_64-linux-gnu:ro", "./proxy.sh:/proxy.sh:ro"]
  command: [sh, /proxy.sh]
services:
  db:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no
    networks: {default: {ipv4_address: 172.28.0.11}}
  proxy-1: {<<: *proxy, environment: {LATER_ROUTER: 51}}
  proxy-2: {<<: *proxy, environment: {LATER_ROUTER: "${ROUTER:-51}"}}
networks:
  default:
    ipam:
      config: [{subnet: 172.28.0.0/24, ip_range: 172.28.0.128/25}]
