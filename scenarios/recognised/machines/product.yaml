# This advice applies to every deployment.
name: Machines
signs:
  - {kind: disk-full, log: [No space left on device], means: has a full disk, explains: [outage, redundancy]}
advice:
  - change: Put the members that went down together on different machines.
    cost: That may need a further machine.
    helps: [shared-machine]
  - change: Run three members in that group, on three machines, so that the loss of one leaves a majority.
    cost: That may need a further machine.
    helps: [left 1 of 2, it was the only arbiter]
  - change: Give that data node a replica on another machine.
    cost: That needs a further node.
    helps: [it was the only data node]
  - change: Raise the memory limit of that container, or divide the data among more shards.
    cost: That may need larger or further machines.
    helps: [out-of-memory]
