apiVersion: v2
name: weir
description: Event streaming server compatible with Apache Kafka
type: application
version: 0.10.0
appVersion: 0.10.0
