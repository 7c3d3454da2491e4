# NAME is the release's name, followed by -weir unless it contains "weir".

# The image that the Dockerfile builds, under the name and tag that you gave it in your registry.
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

# Advertise a Service for each pod, NAME-node-N.NAMESPACE.svc.cluster.local, whose address outlives the pod.
# Updates then need not wait for DNS caches.
stableAddresses: false
# Take broker.rack from the pod's label topology.kubernetes.io/zone, and prefer different zones. Kubernetes copies that label
# from the machine if its feature PodTopologyLabelsAdmission is on. A node without the label does not start.
rackFromZone: false

tls:
  # A secret with tls.key, tls.crt and ca.crt, as cert-manager writes it. All Kafka listeners then use TLS, and those between
  # the nodes (9093, 9094) require a certificate. So it must be valid for servers and for clients, and for these names:
  #   NAME.NAMESPACE.svc.cluster.local
  #   *.NAME.NAMESPACE.svc.cluster.local, or with stableAddresses each NAME-node-N.NAMESPACE.svc.cluster.local
  #   the hosts of `external`
  #   with schemaRegistry, NAME-registry.NAMESPACE.svc.cluster.local
  secretName: ""

auth:
  # A secret with the key `password`, which each upgrade gives to the administrator. Line breaks at its end are dropped.
  # It needs `tls`. Clients then log in with SCRAM-SHA-512, and may do only what an ACL allows.
  adminSecretName: ""
  adminName: admin
  # The subject of the certificate in `tls`. Whoever gets this subject from the same authority has all rights.
  # `super.users` in `config` adds to these two.
  nodeSubject: CN=weir

# Needed without `auth` or other logins in `config`, because everyone who can reach the pods then has full access.
allowAnonymous: false

# Under `helm template` and Argo CD, a node does not start if its volume had `tls` or `auth`
# and these values do not. Set this to open such data on purpose.
allowWeakerSecurity: false

# For example, orders: {partitions: 6, replicas: 3, config: {retention.ms: 14d}}
# Each upgrade creates missing topics, adds partitions and applies `config`. It fails rather than delete or move records,
# and the log of the Job NAME-provision then says what to do. A topic or setting that you remove here stays in the cluster.
topics: {}

# Users and their rights, which each upgrade applies. They need `auth`.
# A user or ACL that you remove here stays in the cluster.
access:
  # For example, shop: {secretName: shop-kafka}. The password is the secret's key `password`, or the one in secretKey.
  users: {}
  # As in the files of `weir apply`. For example, {principal: "User:shop", topicPrefix: orders., allow: [read, write]}
  acls: []

# Access from outside, through the Services NAME-external-N. Clients can bootstrap from any of them.
external:
  # NodePort or LoadBalancer. Load balancers listen on port 9095.
  type: ""
  # The host that clients connect to, where {n} is the pod's number: kafka-{n}.example.com.
  # With NodePort, the default is the address of the pod's machine.
  host: ""
  # With NodePort, pod N gets this port plus N.
  firstNodePort: 30090
  # {n} works here too: external-dns.alpha.kubernetes.io/hostname: kafka-{n}.example.com
  annotations: {}
  # With LoadBalancer, the networks that may connect.
  sourceRanges: []
  # Needed without `auth`, because everyone who can connect then has full access.
  allowAnonymous: false

# The schema registry, at port 8081 of the Service NAME-registry. It uses `tls` and `auth` as the clients' listener does.
schemaRegistry:
  enabled: false

# The web console. It holds no Kafka credentials: with `auth`, users sign in with their own.
console:
  # Reach it with: kubectl port-forward deployment/NAME-console 9080
  enabled: false
  # The https:// address of your ingress. It adds the Service NAME-console, with plain HTTP on port 9080, and needs `auth`.
  # It may have a path, such as https://tools.example.com/kafka.
  url: ""
  readOnly: false
  resources: {}
  # Single sign-on by OpenID Connect. Register URL/sign-in/callback at the provider. It needs `auth`, and this in `config`:
  #   listener.name.client.sasl.enabled.mechanisms: SCRAM-SHA-512,OAUTHBEARER
  #   listener.name.client.oauthbearer.sasl.jaas.config: org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
  #   listener.name.client.oauthbearer.sasl.server.callback.handler.class: org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler
  #   sasl.oauthbearer.jwks.endpoint.url, sasl.oauthbearer.expected.issuer and sasl.oauthbearer.expected.audience
  oidcIssuer: ""
  oidcClientId: ""
  # A secret with the key `client-secret`. Restart the console after you change it.
  oidcSecretName: ""
  # A secret with the key `ca.crt`, if the provider has a private certificate authority.
  oidcCaSecretName: ""
  # The scopes besides openid. The default is offline_access, if the provider needs it to renew tokens.
  oidcScopes: []
  oidcAudience: ""
  # The address of Kafka Connect's REST API, such as http://connect:8083, without a password. It adds the Connect page.
  connectUrl: ""
  # A secret with the key `connect.properties`, which holds basic.auth.user.info and ssl.* settings for Connect.
  # Its other keys, such as a truststore, are files in /run/weir/connect. Restart the console after you change it.
  connectSecretName: ""

# The Deployment NAME-backup, which runs `weir backup` and serves its metrics on port 9404. With `tls` it has the nodes'
# certificate and rights. It does not copy users. A network policy must let it reach the brokers and the bucket, and for
# a restore must let the brokers reach it, at the port that you give to `weir restore --listen`.
backup:
  # Setting this turns backups on: s3://BUCKET/PREFIX/, or /backup/FOLDER with claimName.
  to: ""
  # An existing PersistentVolumeClaim, which is mounted at /backup and outlives the release.
  claimName: ""
  # A secret that is mounted at /run/weir/store. Its key `store.properties` is the file of --store-config.
  secretName: ""
  # An existing service account whose role may use the bucket.
  serviceAccountName: ""
  every: 5m
  # Such as 7d. If empty, no point is ever deleted.
  keep: ""
  # The pod then only waits, so that you can restore into a new cluster from it.
  paused: false
  # Such as --rate=50MB.
  extraArgs: []
  extraEnv: []
  # If empty, the pod requests 0.1 cores and 256Mi, and may use 1Gi.
  resources: {}

# For the Prometheus operator.
podMonitor:
  enabled: false
  labels: {}
  # Needed with `auth`: a secret with the key `password`, without a line break at its end. The chart gives that password
  # to the user weir-metrics, who may describe the cluster, and Prometheus logs in with it over TLS.
  secretName: ""

# The Jobs that check an upgrade or rollback, and then replace the pods one by one.
hooks:
  enabled: true
  # Their image, if not `image`. Set it to this chart's release when you take `image` back to an older one.
  image: ""

# While this is true, a pod that starts waits without its node, so that tools can work on its volume. Running nodes stay up.
maintenance: false

storage:
  size: 20Gi
  className: ""

resources:
  requests:
    cpu: 250m
    memory: 1536Mi
  limits:
    memory: 1536Mi
# GOMEMLIMIT, such as 1GiB. If empty, the node derives it from the memory limit.
goMemLimit: ""

# For secrets and certificates. Variables named KAFKA_* are settings and override `config`.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# An existing service account, such as one whose role may use the bucket of tiered storage.
serviceAccountName: ""
serviceAccount:
  # Create the account. Its name is serviceAccountName, or else NAME.
  create: false
  annotations: {}

# For all objects and pods, and for pods only.
commonLabels: {}
podLabels: {}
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
