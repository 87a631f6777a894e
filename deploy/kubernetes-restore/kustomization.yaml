# Runs the nodes' pods with their volumes but without starting the nodes, so that you can run
# `holdfast backup restore` in them. See docs/operating/backup.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../kubernetes
patches:
  - target: { kind: StatefulSet, name: holdfast }
    patch: |
      - { op: add, path: /spec/template/spec/containers/0/command, value: [sleep, infinity] }
      - { op: replace, path: /spec/template/spec/terminationGracePeriodSeconds, value: 1 }
      - { op: remove, path: /spec/template/spec/containers/0/livenessProbe }
      - { op: remove, path: /spec/template/spec/containers/0/readinessProbe }
      - { op: remove, path: /spec/template/spec/containers/0/startupProbe }
  - target: { kind: CronJob, name: holdfast-backup }
    patch: |
      - { op: add, path: /spec/suspend, value: true }
