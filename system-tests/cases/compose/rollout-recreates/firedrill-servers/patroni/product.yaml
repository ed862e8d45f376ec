name: Patroni
advice:
  - change: "Set the watchdog's `mode: required`."
    cost: A Patroni that stalls then reboots its machine.
    helps: [during-hang, old-primary-leads, two-primaries]
    bears_on: [loss, split-brain]
    edits: [{find: 'mode: "off"', to: "mode: required"}]
