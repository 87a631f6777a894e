{{/* Rejects combinations of values that the schema cannot explain well. */}}
{{- define "holdfast.checkValues" -}}
{{- $v := .Values -}}
{{- $notifier := $v.notifier | default dict -}}
{{- $isPlain := eq (include "holdfast.scheme" .) "http" -}}
{{- if eq (toString $v.enabled) "false" -}}
  {{- fail "enabled=false has no effect here; in the parent's Chart.yaml, add `condition: holdfast.enabled` to this dependency" -}}
{{- end -}}
{{- if and (include "holdfast.insecure" .) (not $v.networkPolicy.enabled) (not $v.allowUnprotected) -}}
  {{- fail "without the NetworkPolicy, every pod could read and change all data; set tls.client.secret and tls.peer.secret, or allowUnprotected=true" -}}
{{- end -}}
{{- if and (ne $v.service.type "ClusterIP") (include "holdfast.insecure" .) (not $v.allowUnprotected) -}}
  {{- fail "this service.type would expose an unprotected cluster; set tls.client.secret and tls.peer.secret, or allowUnprotected=true" -}}
{{- end -}}
{{- if $v.tls.client.requireCertificates -}}
  {{- if $isPlain -}}
    {{- fail "tls.client.requireCertificates needs tls.client.secret, and cannot be combined with tls.client.allowPlaintext" -}}
  {{- else if and $v.backup.enabled (not $v.backup.certificateSecret) -}}
    {{- fail "the backup job needs a client certificate; set backup.certificateSecret" -}}
  {{- else if and $notifier.enabled (not $notifier.certificateSecret) -}}
    {{- fail "the notifier needs a client certificate; set notifier.certificateSecret" -}}
  {{- else if and $v.monitoring.podMonitor (not $v.monitoring.certificateSecret) -}}
    {{- fail "Prometheus needs a client certificate; set monitoring.certificateSecret" -}}
  {{- end -}}
  {{- if eq $v.tls.client.secret $v.tls.peer.secret -}}
    {{- fail "tls.peer.secret must have its own CA, or every client certificate could act as a member" -}}
  {{- end -}}
{{- end -}}
{{- if and $notifier.enabled (not $notifier.webhookSecret) -}}
  {{- fail "the notifier needs a destination; set notifier.webhookSecret to a Secret with the key `url`" -}}
{{- end -}}
{{- if and $v.monitoring.podMonitor (not $v.monitoring.enabled) -}}
  {{- fail "monitoring.podMonitor needs monitoring.enabled=true" -}}
{{- end -}}
{{- end -}}

{{/*
Rejects changes that would break the installed cluster, and returns the --initial-cluster-state for
pods with empty volumes. `lookup` finds nothing under `helm template`, which then sees a new cluster.
*/}}
{{- define "holdfast.checkedState" -}}
{{- $name := include "holdfast.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name -}}
{{- $volumes := 0 -}}
{{- range $at := until 10 -}}
  {{- if lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $name $at) }}{{ $volumes = add1 $at }}{{ end -}}
{{- end -}}
{{- /* The record of the members outlives the release, but it is obsolete once the volumes are gone. */ -}}
{{- $stored := dig "data" dict (lookup "v1" "ConfigMap" $namespace (printf "%s-members" $name)) -}}
{{- $record := ternary $stored dict (not (empty (or $set $volumes))) -}}
{{- if $set }}{{ include "holdfast.checkStatefulSet" (dict "root" . "set" $set) }}{{ end -}}
{{- $size := int (get $record "replicas" | default $volumes) -}}
{{- if and $size (not .Values.restore) -}}
  {{- include "holdfast.checkSize" (dict "root" . "size" $size "volumes" $volumes) -}}
  {{- $modes := list (get $record "peerTls" | default "unknown") (include "holdfast.peerTls" .) -}}
  {{- if and $set (has "off" $modes) (has "require" $modes) -}}
    {{- fail "members with and without peer TLS cannot talk to each other; first upgrade with tls.peer.secret and tls.peer.allowPlaintext=true, wait for the rollout, and then repeat this upgrade with tls.peer.allowPlaintext=false" -}}
  {{- end -}}
{{- end -}}
{{- /* This check follows checkSize, whose steps are more useful for an installed cluster. */ -}}
{{- if and (eq (mod (int .Values.replicas) 2) 0) (not .Values.membershipChange) -}}
  {{- fail "replicas must be odd, because an even number of members tolerates no more failures than one member fewer" -}}
{{- end -}}
{{- /* If a restore fails, its empty volumes must not become a new cluster. */ -}}
{{- $exists := or .Values.membershipChange .Values.restore (eq (toString .Values.allowNewCluster) "false") -}}
{{- /* Only an installation can start afresh, even if the volumes and the StatefulSet are gone. */ -}}
{{- $state := get (ternary $stored $record .Release.IsUpgrade) "state" -}}
{{- $hasFormed := include "holdfast.hasFormed" . -}}
{{- if and $hasFormed .Release.IsInstall (not (or $exists $volumes)) -}}
  {{- fail (printf "a cluster has run under this name, but its volumes are gone, and an empty cluster would reissue its fencing tokens and sequence numbers. To recover the data, follow \"Restore on Kubernetes\" in docs/operating/backup.md. To start over with an empty cluster, run the following command, and then repeat this command.\n  kubectl --namespace %s delete configmap %s-formed" $namespace $name) -}}
{{- end -}}
{{- $isReady := ge (int (dig "status" "readyReplicas" 0 $set)) (int (max 1 (dig "spec" "replicas" 0 $set))) -}}
{{- if or $exists $isReady $hasFormed (eq $state "existing") }}existing{{ else }}new{{ end -}}
{{- end -}}

{{/* Sizes are compared in bytes, because the API server rewrites 1024Gi as 1Ti. */}}
{{- define "holdfast.bytes" -}}
{{- $units := dict "G" 1000000000 "T" 1000000000000 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- with get $units (regexFind "[A-Za-z]+$" .) }}{{ mul (regexFind "^[0-9]+" $) . }}{{ else }}{{ . }}{{ end -}}
{{- end -}}

{{- define "holdfast.checkStatefulSet" -}}
{{- $v := .root.Values -}}
{{- $name := .set.metadata.name -}}
{{- $kubectl := printf "kubectl --namespace %s" .root.Release.Namespace -}}
{{- $claim := (first .set.spec.volumeClaimTemplates).spec -}}
{{- if not (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .set) -}}
  {{- fail (printf "the StatefulSet %s was not created by Helm. The following commands remove it and the backup job, but keep the pods running. Then repeat this command.\n  %s delete statefulset %s --cascade=orphan\n  %s delete cronjob %s-backup" $name $kubectl $name $kubectl $name) -}}
{{- end -}}
{{- if ne $v.restore (hasKey (first .set.spec.template.spec.containers) "command") -}}
  {{- fail (printf "changing `restore` stops all pods, which a rolling update cannot do. Follow \"Restore on Kubernetes\" in docs/operating/backup.md, which saves the newest data and then runs:\n  %s delete statefulset %s" $kubectl $name) -}}
{{- end -}}
{{- $bytes := include "holdfast.bytes" (toString $claim.resources.requests.storage) -}}
{{- if or (ne $bytes (include "holdfast.bytes" $v.storage.size)) (ne (get $claim "storageClassName") $v.storage.className) -}}
  {{- fail (printf "Kubernetes cannot change the storage of a StatefulSet, which is %s of class %q. To enlarge the volumes:\n  1. Raise spec.resources.requests.storage in each PersistentVolumeClaim data-%s-N.\n  2. %s delete statefulset %s --cascade=orphan\n  3. Repeat this command.\nA new class applies only to volumes that are created after step 3." (toString $claim.resources.requests.storage) (get $claim "storageClassName") $name $kubectl $name) -}}
{{- end -}}
{{- end -}}

{{/* The size changes by one member at a time, and only after the membership has changed. */}}
{{- define "holdfast.checkSize" -}}
{{- $v := .root.Values -}}
{{- $name := include "holdfast.name" .root -}}
{{- $wanted := int $v.replicas -}}
{{- $kubectl := printf "kubectl --namespace %s" .root.Release.Namespace -}}
{{- $member := printf "%s exec %s-0 -- holdfast member" $kubectl $name -}}
{{- $intro := printf "the cluster has %d members, and changing replicas alone would not change its membership. To keep the size, set replicas=%d. With access control, add --stdin --tty to `kubectl exec` and --user root to `holdfast member`." .size .size -}}
{{- if gt $wanted .size -}}
  {{- $pod := printf "%s-%d" $name .size -}}
  {{- if gt (int .volumes) .size -}}
    {{- fail (printf "the volume of a former member still exists, and a new member cannot use it. Check that `holdfast member list` does not show the member, and then run:\n  %s delete pvc data-%s-%d" $kubectl $name (sub .volumes 1)) -}}
  {{- else if or (ne $wanted (int (add1 .size))) (ne $v.membershipChange (printf "added-%s" $pod)) -}}
    {{- fail (printf "%s To grow, add one member at a time:\n  1. %s add %s --peer-urls http://%s.%s-nodes:2380\n  2. Repeat this command with --set replicas=%d,membershipChange=added-%s\n  3. %s promote %s --wait 10m" $intro $member $pod $pod $name (add1 .size) $pod $member $pod) -}}
  {{- end -}}
{{- else if lt $wanted .size -}}
  {{- $pod := printf "%s-%d" $name (sub .size 1) -}}
  {{- if or (ne $wanted (int (sub .size 1))) (ne $v.membershipChange (printf "removed-%s" $pod)) -}}
    {{- fail (printf "%s To shrink, remove one member at a time:\n  1. %s remove %s\n  2. Repeat this command with --set replicas=%d,membershipChange=removed-%s\n  3. %s delete pvc data-%s" $intro $member $pod (sub .size 1) $pod $kubectl $pod) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
