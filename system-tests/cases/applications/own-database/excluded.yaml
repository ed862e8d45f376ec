services:
  sessions: {x-firedrill: {role: service}}
