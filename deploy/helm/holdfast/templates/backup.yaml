{{- if .Values.backup.enabled -}}
{{- $name := include "holdfast.name" . -}}
{{- $backup := .Values.backup -}}
{{- $tls := .Values.tls.client -}}
# Saves backups to a separate volume. Files are named by weekday and hour, so one week is kept if
# it fits. Copy the files off the cluster as well; see "Backups" in docs/operating/kubernetes.md.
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
                  cd /backups/
                  rm -f unverified
                  until output=$(holdfast backup save unverified 2>&1); do
                    echo "$output"
                    case $output in *ENOSPC* | *EDQUOT*) ;; *) exit 1 ;; esac
                    count=$(ls | grep -c '^...-..\.backup$' || true)
                    if [ "$count" -lt 2 ]; then
                      echo "the volume is too small for two backups; raise backup.size"
                      exit 1
                    fi
                    echo "the volume is full, so the oldest backups are deleted; raise backup.size to keep more"
                    ls -tr ???-??.backup | head -n $((1 + count / 10)) | xargs rm -v
                  done
                  echo "$output"
                  holdfast backup verify unverified
                  mv -v unverified "$(date +%a-%H).backup"
                  sync .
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
