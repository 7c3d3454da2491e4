"""Runs the login cases of clients_test.go with confluent-kafka. Input and output are as in Logins.java."""
import json
import logging
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

BATCH = 100


class Refused(Exception):
    pass


class Watcher(logging.Handler):
    """Counts a client's re-authentications in its debug log, and notes a refused login."""

    def __init__(self):
        super().__init__()
        self.renewals = 0
        self.refusal = None

    def emit(self, record):
        if '-> REAUTH' in record.getMessage():
            self.renewals += 1

    def on_error(self, error):
        if error.code() == KafkaError._AUTHENTICATION or 'SSL alert number' in error.str():
            self.refusal = error.str()

    def settings(self, case):
        logger = logging.Logger(case['topic'])
        logger.addHandler(self)
        return {**case['settings'], 'debug': 'broker', 'logger': logger, 'error_cb': self.on_error}


def round_trips(case):
    writing, reading = watchers = Watcher(), Watcher()
    deadline = time.monotonic() + 90
    records = 0

    def check():
        for watcher in watchers:
            if watcher.refusal:
                raise Refused(watcher.refusal)
        if time.monotonic() > deadline:
            raise TimeoutError(f'{records} records, {writing.renewals} and {reading.renewals} renewals')

    producer = Producer({**writing.settings(case), 'enable.idempotence': True})
    consumer = Consumer({**reading.settings(case), 'group.id': case['topic'], 'enable.auto.commit': False, 'fetch.wait.max.ms': 100})
    try:
        consumer.assign([TopicPartition(case['topic'], 0, OFFSET_BEGINNING)])
        while records == 0 or case['goal'] == 'renews' and min(writing.renewals, reading.renewals) < 2:
            end = records + BATCH
            for i in range(records, end):
                producer.produce(case['topic'], str(i))
            while producer.flush(0.1):
                check()
            while records < end:
                check()
                for message in consumer.consume(end - records, 0.1):
                    if message.error() or message.value() != str(records).encode():
                        raise ValueError(f'record {records} is {message.value()}')
                    records += 1
            time.sleep(0.05)
        return records
    finally:
        producer.purge()
        consumer.close()


def run(case):
    try:
        return {'topic': case['topic'], 'records': round_trips(case)}
    except Exception as e:
        return {'topic': case['topic'], 'refused': isinstance(e, Refused), 'detail': repr(e)}


cases = json.load(sys.stdin)
with ThreadPoolExecutor(len(cases)) as pool:
    for result in pool.map(run, cases):
        print(json.dumps(result))
