name: Valkey
rank: 100
protocol: redis
programs: [valkey-server]
port: 6379
release: {flag: --version}
asynchronous: true
advice_from: redis
