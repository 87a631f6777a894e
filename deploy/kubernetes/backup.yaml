# Saves an hourly backup to a separate volume. Files are named by weekday and hour, so one week is
# kept. Copy them off the cluster as well. To restore one, see docs/operating/backup.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: holdfast-backups
  labels: { app.kubernetes.io/name: holdfast-backup }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 10Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: holdfast-backup
  labels: { app.kubernetes.io/name: holdfast-backup }
spec:
  schedule: "17 * * * *"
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
            app.kubernetes.io/name: holdfast-backup
            # network-policy.yaml admits pods with this label.
            holdfast-client: "true"
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: holdfast
              command: [sh, -ec]
              args:
                - |
                  file="/backups/$(date +%a-%H).backup"
                  holdfast backup save "$file"
                  holdfast backup verify "$file"
              env:
                - { name: HOLDFAST_ENDPOINTS, value: "http://holdfast:2379" }
                # Verifying a backup needs as much memory as running a node.
                - { name: NODE_OPTIONS, value: --max-old-space-size=1536 }
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 2Gi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: backups, mountPath: /backups }
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: holdfast-backups }
