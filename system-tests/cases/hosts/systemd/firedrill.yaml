hosts:
  one: {files: host, address: 10.40.0.11}
