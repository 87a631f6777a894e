{{- if .Values.networkPolicy.enabled -}}
{{- $name := include "holdfast.name" . -}}
# Allows traffic between the nodes, and from pods in this namespace that have the label
# holdfast-client. It takes effect only if the cluster's network plugin enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }} }
      ports:
        - { port: peer, protocol: TCP }
        - { port: client, protocol: TCP }
    - from:
        - podSelector:
            matchLabels: { holdfast-client: "true" }
        {{- with .Values.networkPolicy.clients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - { port: client, protocol: TCP }
    {{- if .Values.monitoring.enabled }}
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ .Values.monitoring.namespace | default .Release.Namespace | quote }}
      ports:
        - { port: metrics, protocol: TCP }
    {{- end }}
{{- end }}
