name: MySQL Router
role: proxy
proxy_rank: 60
programs: [mysqlrouter]
port: 6446
release: {flag: --version}
