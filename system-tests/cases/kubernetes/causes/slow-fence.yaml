{apiVersion: v1, kind: ConfigMap, metadata: {name: habits}, data: {READY_STATES: "master|connected", COPY_DELAY: "0", STOP_DELAY: "30"}}
