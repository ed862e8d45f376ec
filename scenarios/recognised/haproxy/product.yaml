name: HAProxy
rank: 270
role: proxy
proxy_rank: 10
programs: [haproxy]
release: {flag: -v}
