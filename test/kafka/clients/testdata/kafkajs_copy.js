// Copies numbers between topics exactly once with kafkajs: kafkajs_copy.js ADDR SOURCE TARGET GROUP ID.
const { Kafka, logLevel } = require('kafkajs')
const [addr, source, target, groupId, transactionalId] = process.argv.slice(2)
const kafka = new Kafka({
  brokers: addr.split(','),
  retry: { initialRetryTime: 50, maxRetryTime: 1000, retries: 50 },
  logLevel: logLevel.INFO,
  logCreator: () => ({ label, log }) => console.error(label, log.message, log.error ?? ''),
})
const producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1, transactionTimeout: 10000 })
const consumer = kafka.consumer({ groupId, sessionTimeout: 10000, heartbeatInterval: 300, maxWaitTimeInMs: 50 })

async function copy(batch) {
  const txn = await producer.transaction()
  try {
    await txn.send({ topic: target, messages: batch.messages.map(m => ({ key: m.key, value: m.value })) })
    const offset = `${BigInt(batch.lastOffset()) + 1n}`
    await txn.sendOffsets({ consumerGroupId: groupId, topics: [{ topic: source, partitions: [{ partition: batch.partition, offset }] }] })
    await txn.commit()
  } catch (e) {
    console.error('abort:', e)
    await txn.abort()
    throw e // the consumer goes back to what is committed
  }
}

async function main() {
  await producer.connect()
  await consumer.connect()
  await consumer.subscribe({ topic: source, fromBeginning: true })
  await consumer.run({ autoCommit: false, eachBatch: ({ batch }) => copy(batch) })
  for await (const line of require('readline').createInterface({ input: process.stdin })) throw new Error(`what is ${line}`)
  await consumer.disconnect()
  await producer.disconnect()
}

// A disconnected client may still hold timers and sockets of connections that failed: the end is said aloud.
main().then(() => process.exit(0), e => {
  console.error(e)
  process.exit(1)
})
