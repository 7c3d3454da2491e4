"""Reads a topic that is deleted and created again. It exits with 0 if it gets every record of the new topic."""
import sys

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

servers, protocol = {"bootstrap.servers": sys.argv[1]}, sys.argv[2]
topic = "recreated-" + protocol
admin = AdminClient(servers)
consumer = Consumer({**servers, "group.id": topic, "group.protocol": protocol})
seen = set()


def create(values):
    admin.create_topics([NewTopic(topic, 1)])[topic].result()
    write(values)


def write(values):
    producer = Producer(servers)
    for value in values:
        producer.produce(topic, str(value))
    producer.flush()


def poll():
    seen.update(int(m.value()) for m in consumer.consume(1000, 0.1) if not m.error())


def read_on(marker):
    """Writes a marker until it arrives, because a consumer that has gone to the end sees no earlier record."""
    while marker not in seen:
        write([marker])
        poll()


create([])
consumer.subscribe([topic])
read_on(-1)
consumer.commit(asynchronous=False)
admin.delete_topics([topic])[topic].result()
create(range(1000))
read_on(-2)
consumer.close()
skipped = set(range(1000)) - seen
sys.exit(f"{len(skipped)} records were skipped" if skipped else 0)
