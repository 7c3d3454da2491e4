"""Copies numbers between topics exactly once with confluent-kafka: confluent_copy.py ADDR SOURCE TARGET GROUP ID."""
import sys
import threading

import confluent_kafka as ck

addr, source, target, group, txn_id = sys.argv[1:]
conf = {'bootstrap.servers': addr, 'reconnect.backoff.max.ms': 500}
ended = threading.Event()


def wait_for_end():
    sys.stdin.read()
    ended.set()


def persist(step, *args):
    """Repeats a step that failed for a while only."""
    while True:
        try:
            return step(*args)
        except ck.KafkaException as e:
            if not e.args[0].retriable():
                raise
            print('again:', e, file=sys.stderr, flush=True)


def rewind():
    """Goes back to what is committed."""
    held = consumer.assignment()
    for p in persist(consumer.committed, held, 10) if held else []:
        consumer.seek(ck.TopicPartition(p.topic, p.partition, p.offset if p.offset >= 0 else ck.OFFSET_BEGINNING))


def copy(records):
    producer.begin_transaction()
    try:
        for r in records:
            producer.produce(target, key=r.key(), value=r.value())
        next_offsets = {}
        for r in records:
            next_offsets[r.partition()] = r.offset() + 1
        offsets = [ck.TopicPartition(source, p, o) for p, o in next_offsets.items()]
        persist(producer.send_offsets_to_transaction, offsets, consumer.consumer_group_metadata(), 10)
        persist(producer.commit_transaction, 10)
    except ck.KafkaException as e:
        if not e.args[0].txn_requires_abort():
            raise
        print('abort:', e, file=sys.stderr, flush=True)
        persist(producer.abort_transaction, 10)
        rewind()


threading.Thread(target=wait_for_end, daemon=True).start()
producer = ck.Producer({**conf, 'transactional.id': txn_id, 'transaction.timeout.ms': 10000, 'linger.ms': 0})
persist(producer.init_transactions, 10)
consumer = ck.Consumer({**conf, 'group.id': group, 'auto.offset.reset': 'earliest', 'enable.auto.commit': False,
                        'isolation.level': 'read_committed', 'session.timeout.ms': 10000, 'heartbeat.interval.ms': 300,
                        'fetch.wait.max.ms': 50})
consumer.subscribe([source])
while not ended.is_set():
    got = []
    for record in consumer.consume(100, 0.05):
        if record.error():
            print(record.error(), file=sys.stderr, flush=True)
        else:
            got.append(record)
    if got:
        copy(got)
consumer.close()
