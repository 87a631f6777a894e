# The manifests of release 0.3.0, as `kubectl kustomize deploy/kubernetes` printed them.
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: holdfast
spec:
  ports:
  - name: client
    port: 2379
    targetPort: client
  selector:
    app.kubernetes.io/name: holdfast
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: holdfast-nodes
spec:
  clusterIP: None
  ports:
  - name: client
    port: 2379
    targetPort: client
  - name: peer
    port: 2380
    targetPort: peer
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: holdfast
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  labels:
    app.kubernetes.io/name: holdfast-backup
  name: holdfast-backups
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 10Gi
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: holdfast
spec:
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
  serviceName: holdfast-nodes
  template:
    metadata:
      labels:
        app.kubernetes.io/name: holdfast
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/name: holdfast
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
      - env:
        - name: HOLDFAST_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: HOLDFAST_INITIAL_CLUSTER
          value: holdfast-0=http://holdfast-0.holdfast-nodes:2380,holdfast-1=http://holdfast-1.holdfast-nodes:2380,holdfast-2=http://holdfast-2.holdfast-nodes:2380
        - name: HOLDFAST_ADVERTISE_CLIENT_URLS
          value: http://$(HOLDFAST_NAME).holdfast-nodes:2379
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: HOLDFAST_ALLOWED_HOSTS
          value: holdfast,holdfast.$(POD_NAMESPACE),*.holdfast-nodes,*.holdfast-nodes.$(POD_NAMESPACE),*.svc,*.svc.cluster.local
        - name: HOLDFAST_INSECURE
          value: "true"
        - name: NODE_OPTIONS
          value: --max-old-space-size=1536 --max-semi-space-size=64
        image: registry.example.com/holdfast:0.3.0
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /version
            port: client
          periodSeconds: 10
          timeoutSeconds: 5
        name: holdfast
        ports:
        - containerPort: 2379
          name: client
        - containerPort: 2380
          name: peer
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: client
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          limits:
            memory: 2Gi
          requests:
            cpu: 500m
            memory: 2Gi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /var/lib/holdfast
          name: data
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 10Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  labels:
    app.kubernetes.io/name: holdfast-backup
  name: holdfast-backup
spec:
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3000
      backoffLimit: 3
      template:
        metadata:
          labels:
            app.kubernetes.io/name: holdfast-backup
            holdfast-client: "true"
        spec:
          automountServiceAccountToken: false
          containers:
          - args:
            - |
              file="/backups/$(date +%a-%H).backup"
              holdfast backup save "$file"
              holdfast backup verify "$file"
            command:
            - sh
            - -ec
            env:
            - name: HOLDFAST_ENDPOINTS
              value: http://holdfast:2379
            - name: NODE_OPTIONS
              value: --max-old-space-size=1536
            image: registry.example.com/holdfast:0.3.0
            name: backup
            resources:
              limits:
                memory: 2Gi
              requests:
                cpu: 100m
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
            volumeMounts:
            - mountPath: /backups
              name: backups
          enableServiceLinks: false
          restartPolicy: Never
          securityContext:
            fsGroup: 1000
            runAsGroup: 1000
            runAsNonRoot: true
            runAsUser: 1000
            seccompProfile:
              type: RuntimeDefault
          volumes:
          - name: backups
            persistentVolumeClaim:
              claimName: holdfast-backups
  schedule: 17 * * * *
  startingDeadlineSeconds: 900
  successfulJobsHistoryLimit: 1
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: holdfast
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: holdfast
    ports:
    - port: peer
    - port: client
  - from:
    - podSelector:
        matchLabels:
          holdfast-client: "true"
    ports:
    - port: client
  podSelector:
    matchLabels:
      app.kubernetes.io/name: holdfast
  policyTypes:
  - Ingress
