"""Runs the jobs of serializers_test.go against the registry at the URL in its argument."""
import base64
import json
import sys

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory


def order_class(job):
    files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(job['descriptors'])).file
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(job.get('message', 'shop.Order')))


class CheckingDeserializer(ProtobufDeserializer):
    """Fails if the indexes name another message. The library would parse the record as its own class anyway."""
    written = None

    def _get_message_desc(self, *args):
        found = super()._get_message_desc(*args)
        self.written = self.written or found.full_name
        return found

    def __call__(self, *args):
        message = super().__call__(*args)
        if self.written != message.DESCRIPTOR.full_name:
            raise ValueError(f'the indexes name {self.written}')
        return message


def serialize(client, job, context):
    if job['format'] == 'PROTOBUF':
        order = order_class(job)
        return ProtobufSerializer(order, client)(json_format.ParseDict(job['value'], order()), context)
    name = job['importName']
    client.register_schema(name, Schema(job['import'], job['format']))
    schema = Schema(job['schema'], job['format'], [SchemaReference(name, name, 1)])
    serializer = AvroSerializer(client, schema) if job['format'] == 'AVRO' else JSONSerializer(schema, client)
    return serializer(job['value'], context)


def deserialize(client, job, context):
    payload = base64.b64decode(job['payload'])
    if job['format'] == 'PROTOBUF':
        return json_format.MessageToDict(CheckingDeserializer(order_class(job), schema_registry_client=client)(payload, context))
    deserializer = AvroDeserializer(client) if job['format'] == 'AVRO' else JSONDeserializer(None, schema_registry_client=client)
    return deserializer(payload, context)


def run(job):
    client = SchemaRegistryClient({'url': sys.argv[1]})
    context = SerializationContext(job['topic'], MessageField.VALUE)
    try:
        if 'payload' in job:
            return {'value': deserialize(client, job, context)}
        return {'payload': base64.b64encode(serialize(client, job, context)).decode()}
    except Exception as error:
        return {'error': f'{type(error).__name__}: {error}'}


json.dump([run(job) for job in json.load(sys.stdin)], sys.stdout)
