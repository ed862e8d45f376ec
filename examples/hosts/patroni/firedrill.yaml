hosts:
  db1: {files: db1}
  db2: {files: db2}
  db3: {files: db3}
