name: mongos
role: proxy
programs: [mongos]
port: 27017
release: {flag: --version}
