x-firedrill:
  client:
    protocol: http
    servers: ["web:8000"]
    requests:
      append: {path: "/lists/{{ key }}", body: "{{ value }}"}
      read_list: {path: "/lists/{{ key }}"}
services: {}
