{{/* Returns a non-empty string if the installed record says that the cluster has formed. */}}
{{- define "holdfast.hasFormed" -}}
{{- $name := printf "%s-formed" (include "holdfast.name" .) -}}
{{- dig "data" "state" "" (lookup "v1" "ConfigMap" .Release.Namespace $name) -}}
{{- end -}}

{{/*
The pod that records the cluster's formation. It waits until all pods are ready, because an initial
member that has not received its first log entry cannot restart with the state `existing`.
*/}}
{{- define "holdfast.formedPod" -}}
{{- $name := include "holdfast.name" . -}}
metadata:
  labels: { app.kubernetes.io/name: {{ $name }}-formed }
spec:
  restartPolicy: OnFailure
  {{- /* As the first process of a container, the script ignores SIGTERM. */}}
  terminationGracePeriodSeconds: 1
  serviceAccountName: {{ $name }}-formed
  {{- include "holdfast.podSettings" . | nindent 2 }}
  containers:
    - name: record
      {{- include "holdfast.image" . | nindent 6 }}
      command: [node, --input-type=module, --eval]
      args:
        - |
          import { readFileSync } from "node:fs";
          import { setTimeout } from "node:timers/promises";
          const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
          const origin = `https://${host.includes(":") ? `[${host}]` : host}:${port}`;
          const namespace = `namespaces/${process.env.POD_NAMESPACE}`;
          async function call(method, path, body) {
            const headers = {
              authorization: `Bearer ${readFileSync("/etc/holdfast/api/token", "utf8")}`,
              "content-type": "application/apply-patch+yaml",
            };
            const signal = AbortSignal.timeout(10000);
            const response = await fetch(origin + path, { method, headers, body, signal });
            if (!response.ok) throw new Error(await response.text());
            return response.json();
          }
          async function record() {
            const set = await call("GET", `/apis/apps/v1/${namespace}/statefulsets/{{ $name }}`);
            if (!(set.status.readyReplicas >= Math.max(1, set.spec.replicas)))
              throw new Error("not all pods are ready");
            const name = "{{ $name }}-formed";
            const metadata = { name, labels: { "app.kubernetes.io/name": name } };
            const map = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { state: "existing" } };
            // Unlike a POST, a server-side apply can create an object under a Role for one name.
            const path = `/api/v1/${namespace}/configmaps/${name}?fieldManager=holdfast`;
            await call("PATCH", path, JSON.stringify(map));
          }
          for (let shown = ""; ; await setTimeout(1000)) {
            const error = await record().catch(error => error);
            if (error === undefined) break;
            const problem = error.cause?.message ?? error.message;
            if (problem !== shown) console.log(`waiting for the cluster to form: ${problem}`);
            shown = problem;
          }
          console.log("the cluster has formed; pods with empty volumes now wait for a restore");
      env:
        - { name: NODE_EXTRA_CA_CERTS, value: /etc/holdfast/api/ca.crt }
        - name: POD_NAMESPACE
          valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
      resources:
        requests: { cpu: 10m, memory: 64Mi }
        limits: { memory: 256Mi }
      {{- include "holdfast.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - { name: api, mountPath: /etc/holdfast/api, readOnly: true }
  volumes:
    - name: api
      projected:
        sources:
          - serviceAccountToken: { path: token }
          - configMap: { name: kube-root-ca.crt }
{{- end -}}
