{{- /* `helm upgrade --reuse-values` omits the values that the installed chart did not have. */ -}}
{{- $notifier := .Values.notifier | default dict -}}
{{- if $notifier.enabled -}}
{{- $name := include "holdfast.name" . -}}
{{- $tls := .Values.tls.client -}}
{{- $scheme := ternary "https" "http" (not (empty $tls.secret)) -}}
{{- $urls := list -}}
{{- range $at := until (int .Values.replicas) -}}
  {{- $urls = append $urls (printf "%s://%s-%d.%s:2379" $scheme $name $at (include "holdfast.domain" $)) -}}
{{- end -}}
# Runs `holdfast notify`. The pods elect one sender; see docs/operating/notifications.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-notifier
  labels: { app.kubernetes.io/name: {{ $name }}-notifier }
spec:
  replicas: {{ $notifier.replicas | default 2 | int }}
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }}-notifier }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}-notifier
        # The NetworkPolicy admits pods with this label.
        holdfast-client: "true"
    spec:
      {{- include "holdfast.podSettings" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: {{ $name }}-notifier }
      containers:
        - name: notifier
          {{- include "holdfast.image" . | nindent 10 }}
          args:
            - notify
            - {{ printf "--cluster-name=%s" ($notifier.clusterName | default (printf "%s/%s" .Release.Namespace $name)) | quote }}
            {{- range $notifier.args }}
            - {{ quote . }}
            {{- end }}
          env:
            # The pods' names also work without a quorum, and the Service's address never changes.
            - name: HOLDFAST_ENDPOINTS
              value: {{ join "," $urls }},{{ $scheme }}://{{ $name }}:2379
            - { name: HOLDFAST_WEBHOOK_FILE, value: /etc/holdfast/webhook/url }
            - name: HOLDFAST_HEARTBEAT_URL
              valueFrom:
                secretKeyRef: { name: {{ quote $notifier.webhookSecret }}, key: heartbeat, optional: true }
            {{- if $notifier.tokenSecret }}
            # Unlike a variable, the file follows the Secret when the token is replaced.
            - { name: HOLDFAST_AUTH_TOKEN_FILE, value: /etc/holdfast/token/token }
            {{- end }}
            {{- if $tls.secret }}
            - { name: HOLDFAST_CACERT, value: /etc/holdfast/ca/ca.crt }
            {{- end }}
            {{- if $notifier.certificateSecret }}
            - { name: HOLDFAST_CERT, value: /etc/holdfast/own/tls.crt }
            - { name: HOLDFAST_KEY, value: /etc/holdfast/own/tls.key }
            {{- end }}
          resources:
            requests: { cpu: 10m, memory: 128Mi }
            limits: { memory: 512Mi }
          {{- include "holdfast.containerSecurity" . | nindent 10 }}
          volumeMounts:
            # A file in /tmp keeps a restarting container from reporting the same error each time.
            - { name: tmp, mountPath: /tmp }
            - { name: webhook, mountPath: /etc/holdfast/webhook, readOnly: true }
            {{- if $notifier.tokenSecret }}
            - { name: token, mountPath: /etc/holdfast/token, readOnly: true }
            {{- end }}
            {{- if $tls.secret }}
            - { name: ca, mountPath: /etc/holdfast/ca, readOnly: true }
            {{- end }}
            {{- if $notifier.certificateSecret }}
            - { name: certificate, mountPath: /etc/holdfast/own, readOnly: true }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: webhook
          secret: { secretName: {{ quote $notifier.webhookSecret }}, items: [{ key: url, path: url }], defaultMode: 288 } # 0440
        {{- with $notifier.tokenSecret }}
        - name: token
          secret: { secretName: {{ quote . }}, items: [{ key: token, path: token }], defaultMode: 288 } # 0440
        {{- end }}
        {{- with $tls.secret }}
        # The notifier does not receive the nodes' private key.
        - name: ca
          secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] }
        {{- end }}
        {{- with $notifier.certificateSecret }}
        - name: certificate
          secret: { secretName: {{ quote . }}, defaultMode: 288 } # 0440
        {{- end }}
{{- end }}
