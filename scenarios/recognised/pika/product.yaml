name: Pika
rank: 110
protocol: redis
programs: [pika]
port: 9221
release: {flag: -v}
asynchronous: true
