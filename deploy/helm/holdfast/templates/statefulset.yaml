{{- include "holdfast.checkValues" . -}}
{{- $name := include "holdfast.name" . -}}
{{- $scheme := include "holdfast.scheme" . -}}
{{- $tls := .Values.tls -}}
{{- $members := list -}}
{{- range $at := until (int .Values.replicas) -}}
  {{- $members = append $members (printf "%s-%d=http://%s-%d.%s-nodes:2380" $name $at $name $at $name) -}}
{{- end -}}
# The membership is kept outside the pod template, so that changing it restarts no running node.
# Only a node with an empty volume uses it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels: { app.kubernetes.io/name: {{ $name }} }
  annotations: { helm.sh/resource-policy: keep }
data:
  members: {{ join "," $members }}
  state: {{ include "holdfast.checkedState" . }}
  # The chart compares these two values with those of the next upgrade.
  replicas: {{ int .Values.replicas | quote }}
  peerTls: {{ include "holdfast.peerTls" . | quote }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
spec:
  serviceName: {{ $name }}-nodes
  # Changing the number of replicas also requires `holdfast member add` or `member remove`.
  replicas: {{ int .Values.replicas }}
  # By default the second pod waits until the first is ready, but readiness needs a quorum.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  template:
    metadata:
      labels:
        {{- toYaml (merge (dict "app.kubernetes.io/name" $name) .Values.pod.labels) | nindent 8 }}
      {{- with .Values.pod.annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 30
      {{- include "holdfast.podSettings" . | nindent 6 }}
      {{- with .Values.pod.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with .Values.pod.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          # If two nodes shared a machine, its failure would cost the cluster its quorum.
          {{- if eq .Values.pod.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: {{ $name }} }
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: {{ $name }} }
          {{- end }}
      containers:
        - name: holdfast
          {{- include "holdfast.image" . | nindent 10 }}
          env:
            {{- include "holdfast.environment" . | nindent 12 }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            {{- if .Values.monitoring.enabled }}
            - { name: metrics, containerPort: 2381 }
            {{- end }}
          resources:
            {{- with .Values.resources }}
            requests: { cpu: {{ .cpu | quote }}, memory: {{ int .memoryMiB }}Mi }
            limits: { {{ with .cpuLimit }}cpu: {{ . | quote }}, {{ end }}memory: {{ int .memoryMiB }}Mi }
            {{- end }}
          {{- if .Values.restore }}
          command: [sleep, infinity]
          {{- else }}
          readinessProbe:
            httpGet: { path: /readyz, port: client, scheme: {{ upper $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          # Do not use /health. It fails on all nodes without a quorum, and restarts do not help.
          livenessProbe:
            httpGet: { path: /version, port: client, scheme: {{ upper $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          {{- include "holdfast.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/holdfast }
            {{- range $port, $one := $tls }}
            {{- if $one.secret }}
            - { name: {{ $port }}-tls, mountPath: /etc/holdfast/{{ $port }}, readOnly: true }
            {{- end }}
            {{- end }}
      {{- if or $tls.client.secret $tls.peer.secret }}
      volumes:
        {{- range $port, $one := $tls }}
        {{- if $one.secret }}
        - name: {{ $port }}-tls
          secret: { secretName: {{ $one.secret | quote }}, defaultMode: 288 } # 0440
        {{- end }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.storage.size }} } }
{{- if .Values.disruptionBudget.enabled }}
---
# Allows a drain to evict only one Holdfast node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
{{- end }}
