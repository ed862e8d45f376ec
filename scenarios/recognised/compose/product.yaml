# This advice applies to every Compose project.
name: Compose
advice:
  - change: "Give `restart: unless-stopped` to each service that Docker would not always restart."
    cost: Docker then also restarts a program that can never start.
    rollout:
      requires: The server must keep its data, because a primary that returns empty can empty its replicas. `docker compose up` replaces all changed containers at once.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    helps: [stays-down]
    bears_on: [redundancy]
    all_members: true
    edits: [{within: "{member}", option: restart, to: unless-stopped, keeps: [always], default: "no"}]
  - change: "Give that service and those like it `stop_grace_period: 60s`."
    cost: A program that ignores its stop signal then delays each restart for a minute.
    rollout: &recreates
      requires: "`docker compose restart` does not apply this. `docker compose up` replaces all changed containers at once, including the primary, and they keep only their volumes."
      source: https://github.com/docker/compose/blob/main/docs/reference/compose_up.md
    helps: [grace-period]
    edits: [{within: "{member}", option: stop_grace_period, to: 60s, below: 60, default: 10s}]
  - change: Let the server be the container's first process, with `exec` in its script, so that it gets the stop signal.
    design: true
    cost: The script cannot do anything after the server has exited.
    rollout: *recreates
    helps: [grace-period]
  - change: Keep the data on a volume instead of the tmpfs.
    cost: Writes then wait for a disk. Give the volume a name too, because `docker compose down` detaches one without a name.
    rollout:
      requires: The data on a tmpfs is gone when its container stops, so each new container starts empty. Only a backup, or a member that keeps running, still has the data.
      source: https://github.com/docker/docs/blob/main/content/manuals/engine/storage/tmpfs.md
    helps: [setting=tmpfs]
    edits: [{volume_for_tmpfs: true}]
  - change: Give each member a fixed `ipv4_address`, because containers can exchange their addresses when they restart together.
    design: true
    cost: The network then needs a `subnet` of its own. Compose recreates a changed network and stops all its containers for that, which is a full outage.
    rollout:
      requires: The addresses must be those that the members have now, because they have stored those of their peers. The new containers keep only their volumes.
      source: https://github.com/docker/compose/blob/main/pkg/compose/reconcile.go
    helps: [new-address]
