# Allows traffic between the nodes, and from pods in this namespace that have the label
# holdfast-client. It takes effect only if the cluster's network plugin enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: holdfast }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: holdfast }
      ports:
        - { port: peer }
        - { port: client }
    - from:
        - podSelector:
            matchLabels: { holdfast-client: "true" }
      ports:
        - { port: client }
