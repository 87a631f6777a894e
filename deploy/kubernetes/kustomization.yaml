# kubectl apply --kustomize deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  - network-policy.yaml
  - backup.yaml # Omit this if you take backups in another way.
images:
  # Set this to the location of the image that you built from deploy/Dockerfile.
  - name: holdfast
    newName: registry.example.com/holdfast
    newTag: 0.13.0
# Uncomment the following lines once the cluster is running, and before a restore. Otherwise, the
# pods start an empty cluster if all of their volumes are empty.
# patches:
#   - target: { kind: ConfigMap, name: holdfast-members }
#     patch: '[{ "op": "replace", "path": "/data/state", "value": "existing" }]'
