"""Unsubscribes during a revocation and subscribes again. It exits with 0 once the consumer has its partitions back."""
import sys

from confluent_kafka import Consumer
from confluent_kafka.admin import AdminClient

servers = {"bootstrap.servers": sys.argv[1]}
admin = AdminClient(servers)
consumer = Consumer({**servers, "group.id": "resubscribe", "group.protocol": "consumer"})
revoked = []


def on_revoke(c, partitions):
    if not revoked:
        revoked.extend(partitions)
        c.unsubscribe()


def poll_until(done):
    while not done():
        message = consumer.poll(0.05)
        if message is not None and message.error():
            sys.exit(str(message.error()))


consumer.subscribe(["kept", "revoked"], on_revoke=on_revoke)
poll_until(lambda: len(consumer.assignment()) == 2)
consumer.subscribe(["kept"], on_revoke=on_revoke)
poll_until(lambda: revoked and not admin.describe_consumer_groups(["resubscribe"])["resubscribe"].result().members)


def subscribed():
    # The client drops a subscription that is made before it has read the response to its leave.
    if not consumer.assignment():
        consumer.subscribe(["kept", "revoked"])
    return len(consumer.assignment()) == 2


poll_until(subscribed)
consumer.close()
