x-firedrill:
  rates: {load: 100MB/s, copy: 200MB/s}
services: {}
