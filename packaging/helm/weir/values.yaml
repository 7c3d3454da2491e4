# The image that `make dist` builds, under the name and tag that you gave it in your registry.
image: weir
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# Every pod is a broker, and the first `controllers` of them are also controllers.
# `controllers` cannot change after the installation. Run `weir decommission` before you lower `replicas`.
replicas: 3
controllers: 3

# Derived from the namespace and the release name if empty. It cannot change after the installation.
clusterId: ""
clusterDomain: cluster.local

# Keys of server.properties for all nodes. They replace the chart's, and may use ${env:POD_NAME}.
config: {}

storage:
  size: 20Gi
  className: ""

resources:
  requests:
    cpu: 250m
    memory: 1536Mi
  limits:
    memory: 1536Mi
# GOMEMLIMIT: about two thirds of the memory limit.
goMemLimit: 1GiB

# For secrets and certificates. Variables named KAFKA_* are settings and override `config`.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# An existing service account, such as one whose role may use the bucket of tiered storage.
serviceAccountName: ""

podAnnotations: {}
nodeSelector: {}
tolerations: []
# If empty, pods prefer different machines.
affinity: {}
topologySpreadConstraints: []

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
