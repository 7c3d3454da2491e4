# TLS and SCRAM as users of the released chart set them up by hand.
config:
  listeners: CLIENT://:9092,BROKER://:9094
  advertised.listeners: CLIENT://${env:POD_NAME}.weir.${env:NAMESPACE}.svc.cluster.local:9092,BROKER://${env:POD_NAME}.weir.${env:NAMESPACE}.svc.cluster.local:9094
  listener.security.protocol.map: CLIENT:SASL_SSL,BROKER:SSL,CONTROLLER:SSL
  inter.broker.listener.name: BROKER
  config.providers: env,dir
  config.providers.dir.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
  ssl.keystore.type: PEM
  ssl.keystore.key: ${dir:/etc/tls:tls.key}
  ssl.keystore.certificate.chain: ${dir:/etc/tls:tls.crt}
  ssl.truststore.type: PEM
  ssl.truststore.location: /etc/tls/ca.crt
  listener.name.broker.ssl.client.auth: required
  listener.name.controller.ssl.client.auth: required
  sasl.enabled.mechanisms: SCRAM-SHA-512
  listener.name.client.scram-sha-512.sasl.jaas.config: org.apache.kafka.common.security.scram.ScramLoginModule required;
  authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  super.users: User:admin;User:CN=weir
  weir.metrics.anonymous.enable: true # the Jobs read the pods' metrics
extraEnv:
  - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
extraVolumes:
  - {name: tls, secret: {secretName: weir-tls}}
extraVolumeMounts:
  - {name: tls, mountPath: /etc/tls, readOnly: true}
