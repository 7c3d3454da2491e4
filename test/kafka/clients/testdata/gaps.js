// The driver of KafkaJS. test/harness/gauge describes its arguments, input and output.
const { Kafka } = require('kafkajs')
const readline = require('readline')

const brokers = process.argv[3].split(',')
const file = process.argv.find(arg => arg.startsWith('file='))?.slice('file='.length)
const settings = file ? require(file) : { kafka: { brokers } }
const kafka = new Kafka({ ...settings.kafka, logCreator: () => entry => console.error(entry.log.message) })
const producers = new Map() // promises, by name
const admins = new Map()

function say(...words) {
  console.log(words.join(' ').replaceAll('\n', ' '))
}

function connect(name, options) {
  if (!producers.has(name)) {
    const producer = kafka.producer(options)
    const connected = producer.connect().then(() => producer)
    connected.catch(() => producers.delete(name))
    producers.set(name, connected)
  }
  return producers.get(name)
}

async function write(verb, name, batch) {
  if (verb === 'send') {
    const producer = await connect(name)
    return producer.send(batch)
  }
  try {
    const producer = await connect(name, { transactionalId: name, idempotent: true, maxInFlightRequests: 1 })
    const transaction = await producer.transaction()
    await transaction.send(batch)
    await (verb === 'commit' ? transaction.commit() : transaction.abort())
  } catch (error) {
    producers.delete(name)
    throw error
  }
}

async function consume(name, topics, fromBeginning) {
  const consumer = kafka.consumer({ ...settings.consumer, groupId: name })
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) say(name, 'error', payload.error)
  })
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning })
  await consumer.run({
    eachMessage: async ({ partition, message }) => say(name, 'read', partition, message.value, message.offset),
  })
}

async function lookUp(name, topic, groupId) {
  if (!admins.has(name)) {
    const admin = kafka.admin()
    await admin.connect()
    admins.set(name, admin)
  }
  const admin = admins.get(name)
  await admin.fetchTopicMetadata({ topics: [topic] })
  await admin.fetchOffsets({ groupId, topics: [topic] })
  await admin.fetchTopicOffsets(topic)
}

say('ready')
readline.createInterface({ input: process.stdin }).on('line', line => {
  const [verb, name, topic, ...rest] = line.split(' ')
  if (verb === 'consume' || verb === 'reread') {
    consume(name, topic.split(','), verb === 'reread').catch(error => say(name, 'error', error))
    return
  }
  if (verb === 'lookup') {
    lookUp(name, topic, rest[0]).then(() => say(name, 'found'), error => say(name, 'error', error))
    return
  }
  const [partition, key, value] = rest
  write(verb, name, { topic, messages: [{ partition: Number(partition), key, value }] })
    .then(() => say(name, 'acked', partition, value), error => say(name, 'failed', partition, value, error))
})
