"""Prints a topic's end offset, or the error, for each line of input. It never asks for metadata itself."""
import sys

import confluent_kafka
import confluent_kafka.admin

servers, topic = sys.argv[1:3]
admin = confluent_kafka.admin.AdminClient({'bootstrap.servers': servers})
partition = confluent_kafka.TopicPartition(topic, 0)
for _ in sys.stdin:
    results = admin.list_offsets({partition: confluent_kafka.admin.OffsetSpec.latest()})
    try:
        print(results[partition].result().offset, flush=True)
    except confluent_kafka.KafkaException as e:
        print(e.args[0].name(), flush=True)
