package bench

// tlsScenario: producers and consumers on a SASL_SSL listener. Each system chooses its cipher suite.
func tlsScenario(b *Bench) {
	b.startSecured()
	bytes := amount[int64](b, gb/2, 10<<20)
	l := load{valueBytes: 1 << 10, batchBytes: javaBatch, acks: 1}
	cold, warm := b.warmUp(bytes, kafkaWarm, func() round { return b.produceRound(oneBroker, l, bytes) })
	b.putProduce("produce "+l.String(), cold, warm)

	large := load{valueBytes: 1 << 10, batchBytes: 256 << 10, acks: 1}
	cold, warm = b.warmUp(bytes, 0, func() round { return b.produceRound(oneBroker, large, bytes) })
	b.putProduce("produce "+large.String()+", batches of 256 KiB", cold, warm)

	tp := b.topic(partitions, 1)
	ps := newProducers(b.T, tp, l, clients)
	s := ps.run(b.T, bytes, inFlight, nil)
	ps.close()
	cold, warm = b.warmUp(bytes, kafkaWarm, func() round { return b.consumeRound(tp, l, s) })
	b.drop(tp)
	b.put(Figure{Name: "consume: CPU", Unit: "s/GB", Goal: 1.0 / 2}, Value{cold.cpuPerGB, warm.cpuPerGB})
	b.put(Figure{Name: "consume: rate", Unit: "records/s", More: true}, Value{cold.perSec, warm.perSec})
}
