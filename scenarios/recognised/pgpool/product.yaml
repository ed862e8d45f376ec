name: Pgpool-II
role: proxy
proxy_rank: 30
programs: [pgpool]
port: 9999
