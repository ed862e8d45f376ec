name: Corosync
rank: 280
files:
  words: corosync pacemaker
  names: corosync.conf
  keys: totem nodelist
