apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
spec:
  serviceName: holdfast-nodes
  # Changing the number of replicas also requires `holdfast member add` or `member remove`.
  replicas: 3
  # By default the second pod waits until the first is ready, but readiness needs a quorum.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: holdfast }
  template:
    metadata:
      labels: { app.kubernetes.io/name: holdfast }
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # If two nodes shared a machine, its failure would cost the cluster its quorum.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: holdfast }
      containers:
        - name: holdfast
          image: holdfast
          env:
            - name: HOLDFAST_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: HOLDFAST_INITIAL_CLUSTER
              value: >-
                holdfast-0=http://holdfast-0.holdfast-nodes:2380,holdfast-1=http://holdfast-1.holdfast-nodes:2380,holdfast-2=http://holdfast-2.holdfast-nodes:2380
            - name: HOLDFAST_ADVERTISE_CLIENT_URLS
              value: http://$(HOLDFAST_NAME).holdfast-nodes:2379
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # The short and fully qualified names of both services.
            - name: HOLDFAST_ALLOWED_HOSTS
              value: >-
                holdfast,holdfast.$(POD_NAMESPACE),*.holdfast-nodes,*.holdfast-nodes.$(POD_NAMESPACE),*.svc,*.svc.cluster.local
            # There is no TLS or access control. Only network-policy.yaml restricts access.
            - name: HOLDFAST_INSECURE
              value: "true"
            # About three quarters of the memory limit.
            - name: NODE_OPTIONS
              value: --max-old-space-size=1536 --max-semi-space-size=64
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
          resources:
            requests: { cpu: 500m, memory: 2Gi }
            limits: { memory: 2Gi }
          readinessProbe:
            httpGet: { path: /readyz, port: client }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          # Do not use /health. It fails on all nodes without a quorum, and restarts do not help.
          livenessProbe:
            httpGet: { path: /version, port: client }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/holdfast }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
---
# Allows a drain to evict only one Holdfast node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: holdfast }
