# A line that carries less than the clients write keeps the deployment from becoming whole, so no fault can begin.
x-firedrill:
  drills:
    settles: 30s
    sites: {latency: 5ms, bandwidth: 6KiB}
    drills: {site-lost: {workload: {append: {value: 1KiB}}}}
