# This advice applies to every Compose project.
name: Compose
advice:
  - change: "Give `restart: unless-stopped` to each service that Docker would not always restart."
    cost: Docker then also restarts a program that can never start.
    rollout:
      steps: "`docker update --restart unless-stopped CONTAINER` applies this without a restart. First make sure that the server keeps its data, because a primary that returns empty can empty its replicas."
      source: Docker's reference of `docker update`, and Redis's documentation of replication
    helps: [stays-down]
    bears_on: [redundancy]
    all_members: true
    edits: [{within: "{member}", option: restart, to: unless-stopped, keeps: [always], default: "no"}]
  - change: "Give that service and those like it `stop_grace_period: 60s`."
    cost: A program that ignores its stop signal then delays each restart for a minute.
    rollout: &one_at_a_time
      steps: "`docker compose restart` does not apply this, and `up` replaces all changed containers, which keep only their volumes. Run `docker compose up -d --no-deps SERVICE` for one member at a time, and switch over before the primary's turn."
      source: Docker's reference of `docker compose up`
    helps: [grace-period]
    edits: [{within: "{member}", option: stop_grace_period, to: 60s, below: 60, default: 10s}]
  - change: Let the server be the container's first process, with `exec` in its script, so that it gets the stop signal.
    design: true
    cost: The script cannot do anything after the server has exited.
    rollout: *one_at_a_time
    helps: [grace-period]
  - change: Keep the data on a volume instead of the tmpfs.
    cost: Writes then wait for a disk. Give the volume a name too, because `docker compose down` detaches one without a name.
    rollout:
      steps: A new container starts empty. Take a backup first. Then replace one member at a time in the server's own way, and wait until it has its copy.
      source: Docker's documentation of tmpfs mounts
    helps: ["with `tmpfs ", "and `tmpfs "]
    edits: [{volume_for_tmpfs: true}]
  - change: Give each member a fixed `ipv4_address`, because containers can exchange their addresses when they restart together.
    design: true
    cost: The network then needs a `subnet` of its own.
    rollout:
      steps: Choose the addresses that the members have now, because they have stored those of their peers. Then replace one member at a time.
      source: Docker's reference of `ipv4_address`
    helps: [new-address]
