hosts:
  cache1: {files: cache1}
  cache2: {files: cache2}
  cache3: {files: cache3}
