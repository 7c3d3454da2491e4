topics:
  compacted:
    partitions: 1
    replicas: 1
    config:
      cleanup.policy: compact
  emptied:
    partitions: 1
    replicas: 1
    config:
      retention.ms: 36500d
  events:
    partitions: 2
    replicas: 1
    protected: true
    config:
      retention.bytes: 10GiB
      retention.ms: 36500d
  marker:
    partitions: 1
    replicas: 1
  orders:
    partitions: 3
    replicas: 1
    config:
      segment.bytes: 1GiB
protectedPrefixes: [billing.]
users:
  alice:
    mechanisms: [SCRAM-SHA-256]
    iterations: 8192
acls:
  - principal: Group:interns
    topic: emptied
    host: "127.0.0.1"
    deny: [all]
  - principal: Group:readers
    topicPrefix: e
    allow: [read, describe-configs]
  - principal: User:CN=shop
    topic: orders
    allow: [write]
  - principal: User:alice
    groupPrefix: shop-
    allow: [read]
  - principal: User:alice
    cluster: true
    allow: [describe]
  - principal: User:alice
    transactionalId: "*"
    allow: [write]
quotas:
  - ip: "192.0.2.1"
    connection_creation_rate: 5
  - user: "<default>"
    clientId: batch
    consumer_byte_rate: 1MB
    controller_mutation_rate: 10
  - user: CN=shop
    producer_byte_rate: 1MB
  - user: alice
    producer_byte_rate: 10MiB
    request_percentage: 50
