{{/*
The name of the objects, which is also the only label in the selectors. Selectors are immutable, so
a release called holdfast must keep the selectors and names of the manifests in deploy/kubernetes.
*/}}
{{- define "holdfast.name" -}}
{{- $name := ternary .Release.Name (printf "%s-holdfast" .Release.Name) (contains "holdfast" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) -}}
{{- fail (printf "the name %q must start with a letter, contain no dots and have at most 45 characters; choose another release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "holdfast.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end -}}

{{/* The scheme that the client port listens on. An http:// listener with a certificate accepts both. */}}
{{- define "holdfast.scheme" -}}
{{- if and .Values.tls.client.secret (not .Values.tls.client.allowPlaintext) }}https{{ else }}http{{ end -}}
{{- end -}}

{{- define "holdfast.peerTls" -}}
{{- with .Values.tls.peer }}{{ if not .secret }}off{{ else if .allowPlaintext }}prefer{{ else }}require{{ end }}{{ end -}}
{{- end -}}

{{/* Not empty if a port accepts connections without TLS. */}}
{{- define "holdfast.insecure" -}}
{{- if or (eq (include "holdfast.scheme" .) "http") (ne (include "holdfast.peerTls" .) "require") }}true{{ end -}}
{{- end -}}

{{/* The domain under which the nodes advertise their client URLs. */}}
{{- define "holdfast.domain" -}}
{{ include "holdfast.name" . }}-nodes{{ if .Values.advertiseNamespace }}.{{ .Release.Namespace }}.svc{{ end }}
{{- end -}}

{{/* The heap gets three quarters of the memory, and leaves at least 256 MiB. */}}
{{- define "holdfast.heapMiB" -}}
{{- $memory := int .Values.resources.memoryMiB -}}
{{- min (div (mul $memory 3) 4) (sub $memory 256) -}}
{{- end -}}

{{/* The settings that the pods of the nodes and of the backup job share. */}}
{{- define "holdfast.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.pod.securityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" }}
{{- with get $.Values.pod $key }}
{{ $key }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "holdfast.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}
