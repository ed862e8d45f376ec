detection: 200ms
rejoins: 2s
recovery: 3s
durable: false
first_start: false
digest: '[ ! -e data ] || { echo the digest cannot read the file data >&2; exit 1; }; echo fine'
settings:
  files: [ordered]
