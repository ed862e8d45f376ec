# This advice applies to every Compose project.
name: Compose
advice:
  - change: "Give that service `restart: unless-stopped`."
    cost: Docker then also restarts a program that can never start.
    helps: [stays-down]
    edits: [{within: "{member}", option: restart, to: unless-stopped, default: "no"}]
  - change: "Give that service `stop_grace_period: 60s`."
    cost: A program that ignores its stop signal then delays each restart for a minute.
    helps: [grace-period]
    edits: [{within: "{member}", option: stop_grace_period, to: 60s, below: 60, default: 10s}]
  - change: Let the server be the container's first process, with `exec` in its script, so that it gets the stop signal.
    cost: The script cannot do anything after the server has ended.
    helps: [grace-period]
