# Three nodes for development. Clients on this machine use localhost:19092,localhost:29092,localhost:39092;
# other containers use weir1:9092,weir2:9092,weir3:9092. Nothing is authenticated.
name: weir

x-node: &node
  image: ${WEIR_IMAGE:-weir}
  restart: unless-stopped
  stop_grace_period: 90s
  healthcheck:
    test: [CMD, weir, broker-api-versions, --bootstrap-server, "localhost:9092"]
    interval: 5s
    timeout: 10s
    retries: 12

x-settings: &settings
  CLUSTER_ID: ${CLUSTER_ID:-d2Vpci1jb21wb3NlLWRldg}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@weir1:9093,2@weir2:9093,3@weir3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_WEIR_METRICS_LISTENER: 0.0.0.0:9404

services:
  weir1:
    <<: *node
    hostname: weir1
    ports: ["127.0.0.1:19092:9094"]
    volumes: ["weir1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: "1"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://weir1:9092,HOST://localhost:19092

  weir2:
    <<: *node
    hostname: weir2
    ports: ["127.0.0.1:29092:9094"]
    volumes: ["weir2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: "2"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://weir2:9092,HOST://localhost:29092

  weir3:
    <<: *node
    hostname: weir3
    ports: ["127.0.0.1:39092:9094"]
    volumes: ["weir3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: "3"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://weir3:9092,HOST://localhost:39092

volumes:
  weir1:
  weir2:
  weir3:
