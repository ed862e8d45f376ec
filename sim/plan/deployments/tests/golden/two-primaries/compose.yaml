# Nothing makes one server the replica of the other, so the start fails.
services:
  cache-1: &cache
    image: redis:7
    command: redis-server --requirepass secret-of-tests
  cache-2: *cache
