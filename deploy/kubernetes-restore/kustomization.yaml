# The nodes' pods with their volumes, but without a node in them: for `holdfast backup restore`. See
# docs/operating/backup.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../kubernetes
patches:
  - target: { kind: StatefulSet, name: holdfast }
    patch: |
      - { op: add, path: /spec/template/spec/containers/0/command, value: [sleep, infinity] }
      - { op: remove, path: /spec/template/spec/containers/0/livenessProbe }
      - { op: remove, path: /spec/template/spec/containers/0/readinessProbe }
