# The services beside the reference deployment of Sentinel. Each of the variables STALE and PINNED plants one weakness.
x-service: &service
  image: redis:7
  restart: always
  environment: {STALE: "${STALE:-}", PINNED: "${PINNED:-}"}
  volumes: [/data, "./services.sh:/services.sh:ro"]
  depends_on: [sentinel-1, sentinel-2, sentinel-3]
  x-firedrill: {role: service}

services:
  counter: {<<: *service, command: [sh, /services.sh, counter]}
  archive: {<<: *service, command: [sh, /services.sh, archive]}
  import: {<<: *service, command: [sh, /services.sh, import]}
  toolbox: {<<: *service, command: [sleep, infinity]}
