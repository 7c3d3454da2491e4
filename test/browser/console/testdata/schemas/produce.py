"""Writes the same orders with each of confluent-kafka's serializers. Arguments: bootstrap servers, registry URL, a scratch folder."""
import json
import os
import sys
from datetime import datetime, timezone
from decimal import Decimal

import grpc_tools
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from grpc_tools import protoc

bootstrap, url, scratch = sys.argv[1:]
includes = [os.path.dirname(os.path.abspath(__file__)), os.path.join(os.path.dirname(grpc_tools.__file__), "_proto")]
if protoc.main(["protoc", *("-I" + folder for folder in includes), "--python_out=" + scratch, "order.proto", "customer.proto"]):
    sys.exit("protoc failed")
sys.path.insert(0, scratch)
from order_pb2 import Events

registry = SchemaRegistryClient({"url": url})
AT = datetime(2026, 1, 31, 14, tzinfo=timezone.utc)
ORDERS = [
    {"id": 9007199254740993 + i, "status": status, "amount": amount, "customer": {"name": name}}
    for i, (status, amount, name) in enumerate([("PAID", 250.25, "José Müller"), ("FAILED", 99.75, "Ann"), ("FAILED", 100.25, "张伟")])
]


def with_reference(kind, name, referenced, schema):
    subject = kind.lower() + "-customer"
    registry.register_schema(subject, Schema(json.dumps(referenced), kind))
    return Schema(json.dumps(schema), kind, [SchemaReference(name, subject, 1)])


avro_schema = with_reference(
    "AVRO", "shop.Customer",
    {"type": "record", "name": "Customer", "namespace": "shop", "fields": [{"name": "name", "type": "string"}]},
    {"type": "record", "name": "Order", "namespace": "shop", "fields": [
        {"name": "id", "type": "long"},
        {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["PAID", "FAILED"]}},
        {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
        {"name": "customer", "type": ["null", "shop.Customer"]},
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    ]})
json_schema = with_reference(
    "JSON", "customer.json",
    {"title": "Customer", "type": "object", "properties": {"name": {"type": "string"}}},
    {"title": "Order", "type": "object", "properties": {"customer": {"$ref": "customer.json"}}})

FORMATS = {
    "avro": (lambda conf: AvroSerializer(registry, avro_schema, conf=conf), lambda o: {**o, "amount": Decimal(str(o["amount"])), "at": AT}),
    "protobuf": (lambda conf: ProtobufSerializer(Events.Order, registry, conf), lambda o: Events.Order(**o, at=AT)),
    "json-schema": (lambda conf: JSONSerializer(json_schema, registry, conf=conf), lambda o: {**o, "at": AT.isoformat()}),
}

failures = []
producer = Producer({"bootstrap.servers": bootstrap, "on_delivery": lambda err, _: err and failures.append(err)})
for topic, (serializer, convert) in FORMATS.items():
    for conf in ({}, {"schema.id.serializer": header_schema_id_serializer}):
        serialize = serializer(conf)
        for order in ORDERS:
            context = SerializationContext(topic, MessageField.VALUE, [])
            producer.produce(topic, serialize(convert(order), context), headers=context.headers)
if producer.flush(60) or failures:
    sys.exit(f"not all records were delivered: {failures}")
