# The service for clients. http://holdfast:2379 reaches any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
spec:
  selector: { app.kubernetes.io/name: holdfast }
  ports:
    - { name: client, port: 2379, targetPort: client }
---
# Gives each node a DNS name, such as holdfast-0.holdfast-nodes.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-nodes
  labels: { app.kubernetes.io/name: holdfast }
spec:
  clusterIP: None
  # Nodes become ready only after they find each other, so their names must resolve earlier.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: holdfast }
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
