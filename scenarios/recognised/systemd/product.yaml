# This advice applies to every deployment on hosts. The lines of the signs are those of the simulation's systemd.
name: systemd
signs:
  - {kind: unit-not-enabled, log: [The unit is not enabled], means: did not start after the reboot, explains: [outage, redundancy]}
  - {kind: start-limit, log: [Start request repeated too quickly], means: "reached the start limit of its unit, so systemd gave it up", explains: [outage, redundancy]}
  - {kind: unit-not-restarted, log: [The service is not restarted], means: stayed down, explains: [redundancy]}
  - {kind: stop-timeout, log: [timed out. Killing.], means: "did not stop within the `TimeoutStopSec` of its unit, so systemd killed it", explains: [loss, outage]}
advice:
  - change: Enable that unit with `systemctl enable`, so that a reboot starts it.
    design: true
    cost: A host then rejoins without an operator's check.
    rollout: &units
      requires: "`systemctl daemon-reload` applies a changed unit without a restart."
      source: https://www.freedesktop.org/software/systemd/man/252/systemctl.html
    helps: [unit-not-enabled]
  - change: Give that unit `StartLimitIntervalSec=0` in its section `[Unit]`, and `RestartSec=5`, so that systemd never gives it up.
    design: true
    cost: systemd then also keeps restarting a program that can never start.
    rollout: *units
    helps: [start-limit]
  - change: Give that unit `Restart=on-failure`.
    cost: A primary that returns without its data can empty its replicas.
    rollout: *units
    helps: [unit-not-restarted]
    all_members: true
    edits: [{find: '^Restart=no$', to: Restart=on-failure}]
  - change: Give that unit `TimeoutStopSec=90`, which is the default of systemd.
    cost: A program that ignores its stop signal then delays each restart for that long.
    rollout: *units
    helps: [stop-timeout, grace-period]
    edits: [{find: '^TimeoutStopSec=(?:\d+ms|[1-9]\d?s?)$', to: TimeoutStopSec=90}]
