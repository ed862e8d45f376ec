name: ProxySQL
role: proxy
proxy_rank: 40
programs: [proxysql]
port: 6033
release: {flag: --version}
