# The image supplies only the users and the C library. The programs are those of the machine.
x-nats: &nats
  image: redis:7
  restart: always
  volumes: ["/usr/sbin/nats-server:/usr/local/bin/nats-server:ro"]
  configs: [nats.conf]
  command: [sh, -c, 'exec nats-server --config /nats.conf --name $$(cat /etc/hostname)']
services: {n1: *nats, n2: *nats, n3: *nats}
configs:
  nats.conf:
    content: |
      jetstream {store_dir: /data}
      accounts {
        SYS {users: [{user: admin, password: first-secret}]}
        SHOP {jetstream: enabled, users: [{user: app, password: "second-secret"}]}
      }
      system_account: SYS
      cluster {name: shop, port: 6222, routes: [nats://n1:6222, nats://n2:6222, nats://n3:6222]}
