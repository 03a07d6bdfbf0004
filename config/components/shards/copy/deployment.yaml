apiVersion: apps/v1
kind: Deployment
metadata:
  name: messaging-inbox-manager-a
  namespace: system
  labels: {}
spec: {}
