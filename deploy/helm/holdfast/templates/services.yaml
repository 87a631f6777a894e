{{- $name := include "holdfast.name" . -}}
# The service for clients, which reaches any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: client, port: 2379, targetPort: client }
---
# Gives each node a DNS name, such as {{ $name }}-0.{{ $name }}-nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: { app.kubernetes.io/name: {{ $name }} }
spec:
  clusterIP: None
  # Nodes become ready only after they find each other, so their names must resolve earlier.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
