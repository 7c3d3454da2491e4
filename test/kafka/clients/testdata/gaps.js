// A gauge for KafkaJS. test/harness/gauge describes its arguments, input and output.
const { Kafka } = require('kafkajs')
const readline = require('readline')

const [role, servers, topic, name] = process.argv.slice(3)
const kafka = new Kafka({ brokers: servers.split(','), logCreator: () => entry => console.error(entry.log.message) })

async function produce() {
  const producer = kafka.producer()
  await producer.connect()
  console.log('ready')
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [partition, value] = line.split(' ')
    producer.send({ topic, messages: [{ partition: Number(partition), key: name, value }] })
      .then(() => console.log(`acked ${line}`), e => console.log(`failed ${line} ${e}`))
  }
}

async function consume() {
  const consumer = kafka.consumer({ groupId: name })
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) console.log(`error ${payload.error}`)
  })
  await consumer.connect()
  await consumer.subscribe({ topic })
  console.log('ready')
  await consumer.run({ eachMessage: async ({ partition, message }) => console.log(`read ${partition} ${message.value} ${message.offset}`) })
}

if (role === 'consumer') consume()
else produce()
