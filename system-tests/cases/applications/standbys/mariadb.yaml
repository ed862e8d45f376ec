x-firedrill:
  drills: {failover_takes: 5s, application_within: 30s}
  test: app mariadb -h db -u shop -pmade-up-word shop -e 'create table if not exists orders (id int); insert into orders values (1)'
services:
  db:
    image: mariadb:10
    environment: {MARIADB_RANDOM_ROOT_PASSWORD: "1", MARIADB_USER: shop, MARIADB_PASSWORD: made-up-word, MARIADB_DATABASE: shop}
    entrypoint: [sh, /random.sh]
    command: mariadbd
    volumes: ["./random.sh:/random.sh:ro"]
  app: {image: "mariadb:10", entrypoint: sleep infinity, x-firedrill: {role: service}}
