"""The driver of librdkafka and kafka-python. test/harness/gauge describes its arguments, input and output."""
import collections
import concurrent.futures
import os
import runpy
import sys
import threading
import time

library, servers = sys.argv[1:3]
settings = dict(arg.split('=', 1) for arg in sys.argv[3:])
if 'file' in settings:
    module = runpy.run_path(settings.pop('file'))
    producer_settings, consumer_settings = module['producer'], module['consumer']
elif library == 'librdkafka':
    producer_settings = consumer_settings = {'bootstrap.servers': servers, **settings}
else:
    producer_settings = consumer_settings = {'bootstrap_servers': servers.split(',')}


def say(*words):
    line = ' '.join(map(str, words)).replace('\n', ' ')
    os.write(1, (line + '\n').encode())  # one write, because threads share the output


class Librdkafka:
    def __init__(self, transactional_id):
        config = dict(producer_settings)
        if transactional_id:
            config['transactional.id'] = transactional_id
        self.client = confluent_kafka.Producer(config)
        if not transactional_id:
            threading.Thread(target=self.run_callbacks, daemon=True).start()

    def run_callbacks(self):
        while True:
            self.client.poll(1)

    def send(self, topic, partition, key, value, done):
        self.client.produce(topic, value, key, partition, on_delivery=lambda error, _: done(error))

    @staticmethod
    def subscribe(name, topics, from_start):
        config = {**consumer_settings, 'group.id': name}
        if from_start:
            config['auto.offset.reset'] = 'earliest'
        consumer = confluent_kafka.Consumer(config)
        consumer.subscribe(topics)
        return consumer

    @staticmethod
    def poll(consumer):
        m = consumer.poll(1)
        if m is None:
            return []
        if m.error():
            raise confluent_kafka.KafkaException(m.error())
        return [(m.partition(), m.value(), m.offset())]


class LibrdkafkaMonitor:
    def __init__(self, group):
        config = {'bootstrap.servers': servers, **settings}
        self.admin = confluent_kafka.admin.AdminClient(config)
        # The admin client's list_consumer_group_offsets crashes the process when a coordinator moves, on Kafka too.
        self.offsets = confluent_kafka.Consumer({**config, 'group.id': group})

    def look_up(self, topic):
        # describe_topics would ask the broker that is named as the controller, which Apache Kafka picks at random.
        described = self.admin.list_topics(topic).topics[topic]
        if described.error:
            raise confluent_kafka.KafkaException(described.error)
        partitions = [confluent_kafka.TopicPartition(topic, index) for index in described.partitions]
        self.offsets.committed(partitions)
        for end in self.admin.list_offsets({p: confluent_kafka.admin.OffsetSpec.latest() for p in partitions}).values():
            end.result()


class KafkaPython:
    def __init__(self, transactional_id):
        self.client = kafka.KafkaProducer(**producer_settings, transactional_id=transactional_id)

    def send(self, topic, partition, key, value, done):
        sent = self.client.send(topic, value.encode(), key.encode(), partition=partition)
        sent.add_callback(lambda _: done(None))
        sent.add_errback(done)

    @staticmethod
    def subscribe(name, topics, from_start):
        config = {'auto_offset_reset': 'earliest'} if from_start else {}
        return kafka.KafkaConsumer(*topics, **consumer_settings, group_id=name, **config)

    @staticmethod
    def poll(consumer):
        return [(r.partition, r.value, r.offset) for records in consumer.poll(1000).values() for r in records]


class KafkaPythonMonitor:
    def __init__(self, group):
        self.group = group
        self.admin = None

    def look_up(self, topic):
        if self.admin is None:
            self.admin = kafka.KafkaAdminClient(bootstrap_servers=servers.split(','))
        described = self.admin.describe_topics([topic])[0]
        if described['error_code']:
            raise kafka.errors.for_code(described['error_code'])()
        partitions = [kafka.TopicPartition(topic, p['partition_index']) for p in described['partitions']]
        self.read_group_offsets()
        self.admin.list_partition_offsets({p: kafka.admin.OffsetSpec.LATEST for p in partitions})

    def read_group_offsets(self):
        try:
            self.admin.list_group_offsets(self.group)
        except kafka.errors.KafkaError:
            # This admin client never looks for a group's coordinator again, so only a new one recovers.
            failed, self.admin = self.admin, None
            failed.close()
            raise


if library == 'librdkafka':
    import confluent_kafka.admin
    Library, Monitor = Librdkafka, LibrdkafkaMonitor
else:
    import kafka
    Library, Monitor = KafkaPython, KafkaPythonMonitor

producers = {}
monitors = {}
locks = collections.defaultdict(threading.Lock)


def send(name, record, done):
    with locks[name]:
        if name not in producers:
            producers[name] = Library(None)
    producers[name].send(*record, done)


def transact(name, record, commits):
    producer = producers.pop(name, None)  # it is kept only after a success
    if producer is None:
        producer = Library(name)
        producer.client.init_transactions()
    producer.client.begin_transaction()
    producer.send(*record, lambda _: None)  # a failure also fails the commit
    if commits:
        producer.client.commit_transaction()
    else:
        producer.client.flush()
        producer.client.abort_transaction()
    producers[name] = producer


def write(verb, name, topic, partition, key, value):
    def done(error):
        if error:
            say(name, 'failed', partition, value, error)
        else:
            say(name, 'acked', partition, value)

    record = topic, int(partition), key, value
    try:
        if verb == 'send':
            send(name, record, done)
        else:
            transact(name, record, verb == 'commit')
            done(None)
    except Exception as error:
        done(repr(error))


def consume(verb, name, topics):
    consumer = None
    while True:
        try:
            if consumer is None:
                consumer = Library.subscribe(name, topics.split(','), verb == 'reread')
            for partition, value, offset in Library.poll(consumer):
                say(name, 'read', partition, value.decode(), offset)
        except Exception as error:
            say(name, 'error', repr(error))
            time.sleep(0.1)


def look_up(_, name, topic, group):
    try:
        if name not in monitors:
            monitors[name] = Monitor(group)
        monitors[name].look_up(topic)
        say(name, 'found')
    except Exception as error:
        say(name, 'error', repr(error))


handlers = {'consume': consume, 'reread': consume, 'lookup': look_up}
queues = collections.defaultdict(lambda: concurrent.futures.ThreadPoolExecutor(1))
say('ready')
for line in sys.stdin:
    words = line.split()
    queues[words[1], words[2]].submit(handlers.get(words[0], write), *words)
os._exit(0)  # the consumers never return
