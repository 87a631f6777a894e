# kubectl apply --kustomize deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  - network-policy.yaml
  - backup.yaml # leave it out if you back up in another way
images:
  # Where your cluster gets the image of deploy/Dockerfile.
  - name: holdfast
    newName: registry.example.com/holdfast
    newTag: 0.4.0
