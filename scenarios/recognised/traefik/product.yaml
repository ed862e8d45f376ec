name: Traefik
role: web-proxy
proxy_rank: 90
programs: [traefik]
