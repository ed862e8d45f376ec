services:
  db: {x-firedrill: {role: data}}
  sessions: {image: "postgres:15", environment: {POSTGRES_PASSWORD: secret}}
