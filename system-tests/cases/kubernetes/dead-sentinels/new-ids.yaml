{apiVersion: v1, kind: ConfigMap, metadata: {name: ids}, data: {IDS: new}}
