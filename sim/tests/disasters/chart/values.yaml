image: redis:7
backup:
  schedule: "* * * * *"
  suspend: false
