apiVersion: v2
name: weir
description: Event streaming server compatible with Apache Kafka
type: application
version: 0.9.0
appVersion: 0.9.0
