"""Runs a slow consumer for each group, which is named LIBRARY-PROTOCOL-COMMITS, and prints what it processes."""
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException


def consume(group):
    is_manual = group.endswith("manual")
    consumer = Consumer({
        "bootstrap.servers": sys.argv[1], "group.id": group, "group.protocol": group.split("-")[1],
        "enable.auto.commit": not is_manual, "auto.offset.reset": "earliest",
    })
    consumer.subscribe(["orders"])
    while True:
        messages = [m for m in consumer.consume(500, 1) if not m.error()]
        for message in messages:
            os.write(1, f"{group} {message.offset()}\n".encode())
            time.sleep(0.01)
        try:
            if is_manual and messages:
                consumer.commit(message=messages[-1], asynchronous=False)
        except KafkaException as error:
            print(group, error, file=sys.stderr)


for name in sys.argv[2:]:
    threading.Thread(target=consume, args=(name,)).start()
