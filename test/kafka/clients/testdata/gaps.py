"""A gauge for librdkafka and kafka-python. test/harness/gauge describes its arguments, input and output."""
import os
import sys
import threading

library, role, servers, topic, name = sys.argv[1:6]
settings = dict(arg.split('=', 1) for arg in sys.argv[6:])


def say(*words):
    os.write(1, (' '.join(map(str, words)) + '\n').encode())  # one write, because threads share the output


def read_records():
    say('ready')
    for line in sys.stdin:
        partition, value = line.split()
        yield int(partition), value


def produce_with_librdkafka():
    from confluent_kafka import Producer
    producer = Producer({'bootstrap.servers': servers, **settings})

    def poll():
        while True:
            producer.poll(1)

    threading.Thread(target=poll, daemon=True).start()
    for p, v in read_records():
        producer.produce(topic, v, name, p, on_delivery=lambda e, _, p=p, v=v: say('failed', p, v, e) if e else say('acked', p, v))


def consume_with_librdkafka():
    from confluent_kafka import Consumer
    consumer = Consumer({'bootstrap.servers': servers, 'group.id': name, **settings})
    consumer.subscribe([topic])
    say('ready')
    while True:
        if (m := consumer.poll(1)) is None:
            continue
        if m.error():
            say('error', m.error())
        else:
            say('read', m.partition(), m.value().decode(), m.offset())


def produce_with_kafka_python():
    from kafka import KafkaProducer
    producer = KafkaProducer(bootstrap_servers=servers.split(','))
    for p, v in read_records():
        sent = producer.send(topic, v.encode(), name.encode(), partition=p)
        sent.add_callback(lambda _, p=p, v=v: say('acked', p, v))
        sent.add_errback(lambda e, p=p, v=v: say('failed', p, v, e))


def consume_with_kafka_python():
    from kafka import KafkaConsumer
    consumer = KafkaConsumer(topic, bootstrap_servers=servers.split(','), group_id=name)
    say('ready')
    while True:
        for records in consumer.poll(1000).values():
            for r in records:
                say('read', r.partition, r.value.decode(), r.offset)


{
    ('librdkafka', 'producer'): produce_with_librdkafka,
    ('librdkafka', 'consumer'): consume_with_librdkafka,
    ('kafka-python', 'producer'): produce_with_kafka_python,
    ('kafka-python', 'consumer'): consume_with_kafka_python,
}[library, role]()
