name: nginx
rank: 300
role: web-proxy
proxy_rank: 70
programs: [nginx]
files:
  words: nginx
  names: nginx*.conf
  keys: worker_processes worker_connections upstream proxy_pass http events location
