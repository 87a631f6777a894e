{{- if .Values.backup.enabled -}}
{{- $name := include "holdfast.name" . -}}
{{- $backup := .Values.backup -}}
{{- $tls := .Values.tls.client -}}
# Saves backups to a separate volume. Files are named by weekday and hour, so one week is kept. Copy
# them off the cluster as well. To restore one, see docs/operating/backup.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backups
  labels: { app.kubernetes.io/name: {{ $name }}-backup }
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [ReadWriteOnce]
  {{- with $backup.className }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources: { requests: { storage: {{ $backup.size }} } }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: { app.kubernetes.io/name: {{ $name }}-backup }
spec:
  schedule: {{ $backup.schedule | quote }}
  suspend: {{ .Values.restore }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 900
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3000
      template:
        metadata:
          labels:
            app.kubernetes.io/name: {{ $name }}-backup
            # The NetworkPolicy admits pods with this label.
            holdfast-client: "true"
        spec:
          restartPolicy: Never
          {{- include "holdfast.podSettings" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "holdfast.image" . | nindent 14 }}
              command: [sh, -ec]
              args:
                - |
                  file="/backups/$(date +%a-%H).backup"
                  holdfast backup save "$file"
                  holdfast backup verify "$file"
              env:
                - { name: HOLDFAST_ENDPOINTS, value: "http{{ if $tls.secret }}s{{ end }}://{{ $name }}:2379" }
                # Verifying a backup needs as much memory as running a node.
                - { name: NODE_OPTIONS, value: --max-old-space-size={{ include "holdfast.heapMiB" . }} }
                {{- with $backup.tokenSecret }}
                - name: HOLDFAST_AUTH_TOKEN
                  valueFrom: { secretKeyRef: { name: {{ . | quote }}, key: token } }
                {{- end }}
                {{- if $tls.secret }}
                - { name: HOLDFAST_CACERT, value: /etc/holdfast/ca/ca.crt }
                {{- end }}
                {{- if $backup.certificateSecret }}
                - { name: HOLDFAST_CERT, value: /etc/holdfast/own/tls.crt }
                - { name: HOLDFAST_KEY, value: /etc/holdfast/own/tls.key }
                {{- end }}
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: {{ int .Values.resources.memoryMiB }}Mi }
              {{- include "holdfast.containerSecurity" . | nindent 14 }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                {{- if $tls.secret }}
                - { name: ca, mountPath: /etc/holdfast/ca, readOnly: true }
                {{- end }}
                {{- if $backup.certificateSecret }}
                - { name: certificate, mountPath: /etc/holdfast/own, readOnly: true }
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ $name }}-backups }
            {{- with $tls.secret }}
            # The job does not receive the nodes' private key.
            - name: ca
              secret: { secretName: {{ . | quote }}, items: [{ key: ca.crt, path: ca.crt }] }
            {{- end }}
            {{- with $backup.certificateSecret }}
            - name: certificate
              secret: { secretName: {{ . | quote }}, defaultMode: 288 } # 0440
            {{- end }}
{{- end }}
