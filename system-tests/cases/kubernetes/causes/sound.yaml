{apiVersion: v1, kind: ConfigMap, metadata: {name: habits}, data: {READY_STATES: "master|connected", COPY_DELAY: "20", STOP_DELAY: "0"}}
