"""Writes each line of a growing file to the topics "debits" and "credits" atomically: transfers.py SERVERS FILE.

It handles errors as librdkafka's manual says, so a fatal one ends it.
"""
import sys
import time

import confluent_kafka

servers, path = sys.argv[1:]


def retry(call):
    while True:
        try:
            return call()
        except confluent_kafka.KafkaException as e:
            if not e.args[0].retriable():
                raise
            print('retrying:', e, file=sys.stderr)


def transfer(numbers):
    """Reports whether the transaction was committed."""
    producer.begin_transaction()
    try:
        for topic in 'debits', 'credits':
            send(topic, numbers)
            producer.poll(0.1)  # so that a fault usually meets an open transaction
        retry(producer.commit_transaction)
        return True
    except confluent_kafka.KafkaException as e:
        if not e.args[0].txn_requires_abort():
            raise
        print('aborting:', e, file=sys.stderr)
        retry(producer.abort_transaction)
        return False


def send(topic, numbers):
    try:
        for number in numbers:
            producer.produce(topic, key=number, value=number)
    except confluent_kafka.KafkaException as e:
        # A transaction that has failed takes no more records. Its commit then raises the cause.
        if e.args[0].code() != confluent_kafka.KafkaError._STATE:
            raise


producer = confluent_kafka.Producer({'bootstrap.servers': servers, 'transactional.id': 'transfers'})
retry(producer.init_transactions)
with open(path) as source:
    pending = ''
    while True:
        pending += source.read()
        *lines, rest = pending.split('\n')
        if not lines:
            time.sleep(0.05)
        elif transfer(lines):
            pending = rest
