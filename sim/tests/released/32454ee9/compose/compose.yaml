x-firedrill: {drills: {recovery: 2s, rejoins: 1s, settles: 1s}}
services:
  cache:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no --appendonly ${LOG:-no}
