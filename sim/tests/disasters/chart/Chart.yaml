apiVersion: v2
name: backed-up-redis
version: 0.1.0
