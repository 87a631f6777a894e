{{- $name := include "holdfast.name" . -}}
{{- $monitoring := .Values.monitoring -}}
{{- $labels := merge (dict) ($monitoring.labels | default dict) (dict "app.kubernetes.io/name" $name) -}}
{{- $scheme := include "holdfast.scheme" . -}}
{{- if $monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $monitoring.interval }}
      scheme: {{ $scheme }}
      # The alerts and the dashboard expect one job per cluster, whose name begins with "holdfast".
      relabelings:
        - { action: replace, targetLabel: job, replacement: holdfast/{{ .Release.Namespace }}/{{ $name }} }
      {{- with $monitoring.tokenSecret }}
      authorization:
        credentials: { name: {{ . | quote }}, key: token }
      {{- end }}
      {{- if eq $scheme "https" }}
      tlsConfig:
        serverName: {{ $name }}
        ca: { secret: { name: {{ .Values.tls.client.secret | quote }}, key: ca.crt } }
        {{- with $monitoring.certificateSecret }}
        cert: { secret: { name: {{ . | quote }}, key: tls.crt } }
        keySecret: { name: {{ . | quote }}, key: tls.key }
        {{- end }}
      {{- end }}
{{- end }}
{{- with $monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  groups:
    {{- (fromYaml .).groups | required "monitoring.alerts must be the contents of a rule file; pass it with --set-file" | toYaml | nindent 4 }}
{{- end }}
{{- with $monitoring.dashboard }}
{{- $_ := (fromJson .).panels | required "monitoring.dashboard must be the contents of a dashboard; pass it with --set-file" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: { app.kubernetes.io/name: {{ $name }}, grafana_dashboard: "1" }
data:
  holdfast.json: {{ toJson . }}
{{- end }}
