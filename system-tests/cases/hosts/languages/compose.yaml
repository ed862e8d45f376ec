# Programs in Go, Python and Java print what could differ between hosts. Redis starts only if all have succeeded.
name: languages
x-program: &program
  image: firedrill.test/libraries:1
  entrypoint: []
  volumes: ["./programs:/programs"]
services:
  go: {<<: *program, command: /programs/short}
  python: {<<: *program, command: python3 -S /programs/short.py}
  java: {<<: *program, command: "java -Xmx32m -Xlog:os+cpu -cp /programs Short"}
  redis:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no --appendonly yes --appendfsync always
    depends_on:
      go: &done {condition: service_completed_successfully}
      python: *done
      java: *done
