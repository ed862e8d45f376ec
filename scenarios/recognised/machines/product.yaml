# This advice applies to every deployment.
name: Machines
signs:
  - {kind: disk-full, log: [No space left on device], means: has a full disk, explains: [outage, redundancy]}
advice:
  - change: Put the members that went down together on different machines.
    design: true
    cost: That may need a further machine.
    rollout:
      requires: A member must move together with its data, and it is down meanwhile. Moving the primary is an outage without a switchover.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/runtime-configuration.md
    helps: [shared-machine]
  - change: Run three members in that group, on three machines, so that the loss of one leaves a majority.
    design: true
    cost: That may need a further machine.
    rollout:
      requires: A running group may ignore a longer list of initial members, as etcd does. A group of two needs both until the third has joined.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/runtime-configuration.md
    helps: [voters=1, voters=2]
  - change: Give that data node a replica on another machine.
    design: true
    cost: That needs a further node.
    rollout:
      requires: If the existing node follows the empty one instead, it can lose its data, so a backup should exist.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    helps: [copies=1, "no-copy: sharded=true"]
  - change: Raise the memory limit of that container, or divide the data among more shards.
    cost: That may need larger or further machines.
    rollout:
      requires: A changed Compose file or manifest replaces the containers, including the primary. A limit for swap may have to rise too.
      source: https://github.com/docker/compose/blob/main/docs/reference/compose_up.md
    helps: [out-of-memory]
  - change: Monitor the free space of the data volume, and enlarge it before it is full.
    design: true
    cost: That needs an alert, and spare capacity.
    rollout:
      requires: A server can lose data if its log files are deleted by hand to make room.
      source: https://www.postgresql.org/docs/15/disk-full.html
    helps: [disk-full, No space left on device, is full (1114)]
  - change: Add a program that fails over, such as Sentinel for Redis, Patroni for PostgreSQL or MaxScale for MariaDB.
    design: true
    cost: It needs three machines for its quorum, and a failover can lose the writes that a replica lacks.
    rollout:
      requires: The program must adopt the running primary before the replicas, and the clients must follow its choice of the primary. A backup should exist.
      source: https://github.com/patroni/patroni/blob/master/docs/existing_data.rst
    helps: [no-manager]
  - change: Add a replica, and let a write wait for any one of them, so that writes go on while one is away.
    design: true
    cost: That needs a further node.
    rollout:
      requires: The new replica may count only once it has caught up, or writes wait for it.
      source: https://www.postgresql.org/docs/15/warm-standby.html
    needs: replicas == 1
    helps: [needs-replica]
  - change: Keep a replica or a backup on another machine, because a single node loses everything with its volume.
    design: true
    cost: That needs a further node, or storage for the backups.
    rollout:
      requires: A backup counts only once it has been restored successfully.
      source: https://www.postgresql.org/docs/15/backup.html
    needs: replicas == 0
    helps: [empty-volume]
  - change: Run a second proxy on another machine, and give the clients both addresses or a floating one.
    design: true
    cost: That needs a further container, and clients that try another address.
    rollout:
      requires: The second proxy needs the same configuration, and must work before the clients get its address.
      source: https://github.com/haproxy/haproxy/blob/master/doc/configuration.txt
    helps: [proxy-down]
  - change: Let the health checks in front of the poolers reach each pooler itself, and let more than one pooler lead to the primary.
    design: true
    cost: A pooler that serves another machine's database must follow its failovers, and adds connections to the primary.
    rollout:
      requires: A pooler must have its route to the primary before a proxy sends clients to it.
      source: https://github.com/haproxy/haproxy/blob/master/doc/configuration.txt
    helps: [spare-unused]
