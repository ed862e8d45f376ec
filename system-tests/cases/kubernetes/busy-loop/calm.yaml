apiVersion: v1
kind: ConfigMap
metadata: {name: pace}
data: {PAUSE: "0.5"}
