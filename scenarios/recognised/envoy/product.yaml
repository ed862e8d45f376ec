name: Envoy
role: web-proxy
proxy_rank: 80
programs: [envoy]
