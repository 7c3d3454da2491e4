// Runs the jobs of serializers_test.go against the registry at the URL in its argument.
const fs = require('fs')
const sr = require('@confluentinc/schemaregistry')
const pb = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')

const { VALUE } = sr.SerdeType

function orderType(job) {
  return pb.createFileRegistry(pb.fromBinary(FileDescriptorSetSchema, Buffer.from(job.descriptors, 'base64'))).getMessage('shop.Order')
}

async function serialize(client, job) {
  if (job.format === 'PROTOBUF') {
    const order = orderType(job)
    const serializer = new sr.ProtobufSerializer(client, VALUE, { autoRegisterSchemas: true })
    serializer.registry.add(order)
    return serializer.serialize(job.topic, pb.fromJson(order, job.value))
  }
  if (job.schema) {
    const references = [{ name: job.importName, subject: job.importName, version: 1 }]
    await client.register(job.importName, { schemaType: job.format, schema: job.import })
    await client.register(`${job.topic}-value`, { schemaType: job.format, schema: job.schema, references })
  }
  const Serializer = job.format === 'AVRO' ? sr.AvroSerializer : sr.JsonSerializer
  const config = { autoRegisterSchemas: !job.schema, useLatestVersion: !!job.schema, validate: true }
  return new Serializer(client, VALUE, config).serialize(job.topic, job.value)
}

async function deserialize(client, job) {
  const Deserializer = { AVRO: sr.AvroDeserializer, JSON: sr.JsonDeserializer, PROTOBUF: sr.ProtobufDeserializer }[job.format]
  const value = await new Deserializer(client, VALUE, { validate: true }).deserialize(job.topic, Buffer.from(job.payload, 'base64'))
  return job.format === 'PROTOBUF' ? pb.toJson(orderType(job), value) : value
}

async function main() {
  const results = []
  for (const job of JSON.parse(fs.readFileSync(0))) {
    const client = new sr.SchemaRegistryClient({ baseURLs: [process.argv[2]] })
    try {
      results.push(job.payload ? { value: await deserialize(client, job) } : { payload: (await serialize(client, job)).toString('base64') })
    } catch (error) {
      results.push({ error: String(error) })
    }
  }
  console.log(JSON.stringify(results))
}

main()
