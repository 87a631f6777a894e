{{- /*
Records that the cluster has formed, so that pods with empty volumes cannot form a second cluster.

The record is the ConfigMap NAME-formed. A Job or a hook creates it, and it is in no release's
manifest, so an uninstall, a rollback or a sync by Argo CD neither deletes nor resets it. With
`resource-policy: keep` instead, Helm 3 could not roll back from a revision without the ConfigMap.

The Job is an ordinary object, and no hook. A hook would make `helm install` fail if the pods need
longer than its timeout, and `--no-hooks` would skip it.
*/ -}}
{{- $name := printf "%s-formed" (include "holdfast.name" .) -}}
{{- if eq (include "holdfast.checkedState" .) "existing" -}}
{{- /* Helm deletes and recreates a hook's object, so an existing record must not be rendered. */ -}}
{{- if and .Release.IsUpgrade (not (include "holdfast.hasFormed" .)) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
  annotations: { helm.sh/hook: pre-upgrade }
data: { state: existing }
{{- end }}
{{- else if ne (toString .Values.recordFormation) "false" -}}
{{- $pod := include "holdfast.formedPod" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ include "holdfast.name" . }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  # Without a namespace, the subject is in the namespace of the binding.
  - { kind: ServiceAccount, name: {{ $name }} }
---
apiVersion: batch/v1
kind: Job
metadata:
  # The pod template of a Job is immutable, so a corrected image needs a new Job.
  name: {{ $name }}-{{ sha256sum $pod | trunc 8 }}
  labels: { app.kubernetes.io/name: {{ $name }} }
spec:
  # The script retries forever, so only an eviction or a lost machine counts as a failure.
  backoffLimit: 1000
  template:
    {{- $pod | nindent 4 }}
{{- end }}
