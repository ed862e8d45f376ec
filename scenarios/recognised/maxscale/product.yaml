name: MaxScale
role: proxy
proxy_rank: 50
programs: [maxscale]
port: 4006
release: {flag: --version}
