# This advice applies to every deployment.
name: Machines
signs:
  - {kind: disk-full, log: [No space left on device], means: has a full disk, explains: [outage, redundancy]}
advice:
  - change: Put the members that went down together on different machines.
    design: true
    cost: That may need a further machine.
    rollout:
      steps: Move one member at a time, together with its data, and wait until it has caught up. Switch over before you move the primary.
      source: for example, etcd's guide to runtime reconfiguration
    helps: [shared-machine]
  - change: Run three members in that group, on three machines, so that the loss of one leaves a majority.
    design: true
    cost: That may need a further machine.
    rollout:
      steps: Add one member at a time in the server's own way, such as `etcdctl member add`, because a running group may ignore a longer list of initial members. A group of two needs both until the third has joined.
      source: for example, etcd's guide to runtime reconfiguration
    helps: [left 1 of 2, it was the only arbiter]
  - change: Give that data node a replica on another machine.
    design: true
    cost: That needs a further node.
    rollout:
      steps: Take a backup, and start the new node as a replica. If the existing node follows the empty one instead, it can lose its data.
      source: for example, Redis's documentation of replication
    helps: [it was the only data node, "no-copy: of shard"]
  - change: Raise the memory limit of that container, or divide the data among more shards.
    cost: That may need larger or further machines.
    rollout:
      steps: "`docker update --memory` raises the limit without a restart, and may need `--memory-swap` too. A changed Compose file or manifest replaces the container, so change the replicas first, and switch over before the primary's turn."
      source: Docker's references of `docker update` and `docker compose up`
    helps: [out-of-memory]
  - change: Monitor the free space of the data volume, and enlarge it before it is full.
    design: true
    cost: That needs an alert, and spare capacity.
    rollout:
      steps: Enlarge the volumes of the replicas first. Never delete a server's log files by hand to make room.
      source: for example, PostgreSQL's documentation of a full disk
    helps: [disk-full, No space left on device, is full (1114)]
  - change: Add a program that fails over, such as Sentinel for Redis, Patroni for PostgreSQL or MaxScale for MariaDB.
    design: true
    cost: It needs three machines for its quorum, and a failover can lose the writes that a replica lacks.
    rollout:
      steps: Take a backup, and let the program adopt the running primary before it manages the replicas. Let the clients follow its choice of the primary.
      source: for example, Patroni's guide to converting a standalone server
    helps: [no-manager]
  - change: Add a replica, and let a write wait for any one of them, so that writes go on while one is away.
    design: true
    cost: That needs a further node.
    rollout:
      steps: Start the new node as a replica, and wait until it has caught up. Only then let it count, as with `ANY 1 (a, b)` in PostgreSQL's `synchronous_standby_names`.
      source: for example, PostgreSQL's documentation of synchronous replication
    needs: replicas == 1
    helps: [needs-replica]
  - change: Keep a replica or a backup on another machine, because a single node loses everything with its volume.
    design: true
    cost: That needs a further node, or storage for the backups.
    rollout:
      steps: Take a first backup before any other change, and try to restore it.
      source: for example, PostgreSQL's documentation of backup and restore
    needs: replicas == 0
    helps: [empty-volume]
  - change: Run a second proxy on another machine, and give the clients both addresses or a floating one.
    design: true
    cost: That needs a further container, and clients that try another address.
    rollout:
      steps: Start the second proxy with the same configuration, and test it before you give its address to the clients.
      source: for example, HAProxy's starter guide
    helps: [proxy-down]
  - change: Let the health checks in front of the poolers reach each pooler itself, and let more than one pooler lead to the primary.
    design: true
    cost: A pooler that serves another machine's database must follow its failovers, and adds connections to the primary.
    rollout:
      steps: Give the poolers their new routes first, and then change and reload one of the proxies in front of them at a time.
      source: for example, HAProxy's configuration manual, on `check`, `addr` and `backup`
    helps: [spare-unused]
