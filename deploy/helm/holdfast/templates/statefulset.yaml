{{- include "holdfast.checkValues" . -}}
{{- $name := include "holdfast.name" . -}}
{{- $pod := include "holdfast.pod" . -}}
{{- /* `helm upgrade --reuse-values` omits the values that the installed chart did not have. */ -}}
{{- $strategy := .Values.updateStrategy | default "RollingUpdate" -}}
{{- $checksum := list $strategy (fromYaml $pod) | toJson | sha256sum | trunc 16 -}}
{{- /*
`helm rollback` applies a stored manifest without the guards, and must not replace running nodes with
idle pods. A revision with `restore` therefore either replaces no pods, or names the resource version
of the idle StatefulSet, so that the API server rejects the manifest after any further change.
A failing pre-rollback hook would leave the release in pending-rollback, which blocks all upgrades.
*/ -}}
{{- $idleVersion := include "holdfast.idleVersion" . -}}
{{- $partition := ternary (int .Values.replicas) 0 (and .Values.restore (not $idleVersion)) -}}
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
  {{- with $idleVersion }}
  resourceVersion: {{ quote . }}
  {{- end }}
  labels: { app.kubernetes.io/name: {{ $name }} }
  # The chart compares this value to find out whether an upgrade restarts the pods.
  annotations: { holdfast/rollout-checksum: {{ quote $checksum }} }
spec:
  serviceName: {{ $name }}-nodes
  # Changing the number of replicas also requires `holdfast member add` or `member remove`.
  replicas: {{ int .Values.replicas }}
  # By default the second pod waits until the first is ready, but readiness needs a quorum.
  podManagementPolicy: Parallel
  {{- if eq $strategy "OnDelete" }}
  {{- include "holdfast.checkOnDelete" . }}
  updateStrategy: { type: OnDelete }
  {{- else }}
  {{- include "holdfast.checkRollout" (dict "root" . "checksum" $checksum) }}
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: {{ $partition }} } }
  {{- end }}
  {{- with .Values.minReadySeconds }}
  minReadySeconds: {{ int . }}
  {{- end }}
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  template:
    {{- $pod | nindent 4 }}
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
