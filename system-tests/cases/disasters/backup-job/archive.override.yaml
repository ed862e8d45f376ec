x-firedrill:
  drills:
    restore: {archive: backup}
services: {}
