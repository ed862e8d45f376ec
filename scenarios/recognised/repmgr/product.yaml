name: repmgr
role: manager
programs: [repmgrd]
release: {flag: --version}
log:
  suspected: unable to connect to upstream node
  declared: unable to reconnect to node
  elected: will now promote itself
