"""Writes and reads a record with the settings.py or settings.conf of the working directory, and registers a schema."""
import sys

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

library, topic = sys.argv[1:]
if library == "librdkafka":
    with open("settings.conf", encoding="utf-8") as lines:
        kafka = dict(line.rstrip("\n").split("=", 1) for line in lines if not line.startswith("#"))
else:
    sys.path.insert(0, ".")
    from settings import kafka, registry

    SchemaRegistryClient(registry).register_schema(topic + "-value", Schema('"string"', "AVRO"))

if library == "kafka-python":
    from kafka import KafkaConsumer, KafkaProducer

    KafkaProducer(**kafka).send(topic, b"hello").get(60)
    print(next(KafkaConsumer(topic, group_id=topic, auto_offset_reset="earliest", **kafka)).value.decode())
else:
    from confluent_kafka import Consumer, Producer

    producer = Producer(kafka)
    producer.produce(topic, "hello")
    assert producer.flush(60) == 0
    consumer = Consumer({**kafka, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    print(consumer.poll(60).value().decode())
