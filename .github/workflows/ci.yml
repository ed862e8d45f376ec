name: CI
on: [push, pull_request]
permissions:
  contents: read

jobs:
  gate:
    # One check compares replies with those of Redis 7.0, which this release of Ubuntu has.
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      # Without root, `.ci/run` cannot install them, and the checks that need them fail.
      - run: sudo apt-get update -q && sudo apt-get install -y -q redis-server redis-tools etcd-server patroni postgresql python3-etcd python3-psycopg2 haproxy keepalived default-mysql-client
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run
