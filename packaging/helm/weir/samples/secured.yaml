# A production cluster. docs/operate/kubernetes.md says how to create its two secrets.
stableAddresses: true
rackFromZone: true
tls:
  secretName: weir-tls
auth:
  adminSecretName: weir-admin
storage:
  size: 200Gi
resources:
  requests: {cpu: 2, memory: 8Gi}
  limits: {memory: 8Gi}
config:
  auto.create.topics.enable: false
topics:
  orders:
    partitions: 6
    config: {retention.ms: 14d}
