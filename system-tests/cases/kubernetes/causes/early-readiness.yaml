{apiVersion: v1, kind: ConfigMap, metadata: {name: habits}, data: {READY_STATES: "master|slave", COPY_DELAY: "20", STOP_DELAY: "0"}}
