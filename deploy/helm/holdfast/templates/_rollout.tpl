{{/*
Rejects an upgrade whose rolling update would cost the cluster its quorum. With the policy Parallel,
Kubernetes replaces the pods from the highest number down. It waits for the pods that it has
replaced, but ignores an unready pod with a lower number, and it ignores the disruption budget.

`checksum` identifies the new pod template. An upgrade that leaves the template unchanged restarts
nothing, and may be the upgrade that repairs the cluster.
*/}}
{{- define "holdfast.checkRollout" -}}
{{- $name := include "holdfast.name" .root -}}
{{- $namespace := .root.Release.Namespace -}}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name -}}
{{- $size := int (dig "spec" "replicas" 0 $set) -}}
{{- $readyPods := int (dig "status" "readyReplicas" 0 $set) -}}
{{- $restarts := ne .checksum (dig "metadata" "annotations" "holdfast/rollout-checksum" "" $set) -}}
{{- if and $restarts (not .root.Values.restore) (gt $readyPods 0) (lt $readyPods $size) -}}
  {{- /* $down lists the pods that are still unready when the first ready pod is replaced. */ -}}
  {{- $unready := list -}}
  {{- $down := list -}}
  {{- range $at := until $size -}}
    {{- $podName := printf "%s-%d" $name $at -}}
    {{- $isReady := false -}}
    {{- range dig "status" "conditions" list (lookup "v1" "Pod" $namespace $podName) -}}
      {{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end -}}
    {{- end -}}
    {{- if $isReady }}{{ $down = $unready }}{{ else }}{{ $unready = append $unready $podName }}{{ end -}}
  {{- end -}}
  {{- if and $down (le (sub $size (add1 (len $down))) (div $size 2)) -}}
    {{- fail (printf "this upgrade would restart another pod while %s is not ready, and the cluster would lose its quorum. Repair the pod first. If the repair needs this upgrade:\n  1. Repeat this command with --set updateStrategy=OnDelete, which restarts no pods.\n  2. kubectl --namespace %s delete pod %s\n  3. When all pods are ready, repeat this command with --set updateStrategy=RollingUpdate." (join " and " $down) $namespace (join " " $down)) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/*
OnDelete forbids the field `rollingUpdate`, and server-side apply removes only fields that the chart
has set. In an installed StatefulSet without the checksum, the API server has set that field.
*/}}
{{- define "holdfast.checkOnDelete" -}}
{{- $name := include "holdfast.name" . -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $isOld := not (dig "metadata" "annotations" "holdfast/rollout-checksum" "" $set) -}}
{{- if and $isOld (dig "spec" "updateStrategy" "rollingUpdate" dict $set) -}}
  {{- $patch := `{"spec":{"updateStrategy":{"rollingUpdate":null}}}` -}}
  {{- fail (printf "the StatefulSet has a default setting that conflicts with OnDelete. The following command removes the setting and restarts no pods. Then repeat this command.\n  kubectl --namespace %s patch statefulset %s --patch '%s'" .Release.Namespace $name $patch) -}}
{{- end -}}
{{- end -}}

{{/*
During a restore, returns the StatefulSet's resource version if none of its pods runs a node. The
pod template does not show that, because a rollback can put an idle template over running nodes.
*/}}
{{- define "holdfast.idleVersion" -}}
{{- if .Values.restore -}}
  {{- $name := include "holdfast.name" . -}}
  {{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- $version := dig "metadata" "resourceVersion" "" $set -}}
  {{- range $at := until (int (dig "spec" "replicas" 0 $set)) -}}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $at) -}}
    {{- range dig "spec" "containers" list $pod -}}
      {{- if and (eq .name "holdfast") (not .command) }}{{ $version = "" }}{{ end -}}
    {{- end -}}
  {{- end -}}
  {{- $version -}}
{{- end -}}
{{- end -}}
