package bench

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/batch"
)

// A transaction of the benchmark: 100 records of 1 KiB, in one partition.
const (
	txnRecords = 100
	txnValue   = 1 << 10
)

// txnsScenario: producers that write one transaction after the other, each of 100 records, to three replicas.
func txnsScenario(b *Bench) {
	b.startTrio()
	tp := b.topic(6, members)
	ps := make([]*txnProducer, tp.partitions)
	for i := range ps {
		ps[i] = b.txnProducer(tp, int32(i))
		defer ps[i].close()
	}
	each := amount(b, 400, 3)
	var cold, warm round
	cold, warm = b.warmUp(int64(each*len(ps)*txnRecords*txnValue), kafkaWarm/3, func() round {
		before, start := cpu(b.T, b.System), time.Now()
		errs := make([]error, len(ps))
		var wg sync.WaitGroup
		for i, p := range ps {
			wg.Go(func() { errs[i] = p.write(each) })
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			b.Fatal(err)
		}
		n := float64(each * len(ps) * txnRecords)
		return round{cpuPerGB: (cpu(b.T, b.System) - before) / (n * txnValue / gb), perSec: n / time.Since(start).Seconds()}
	})
	name := fmt.Sprintf("transactions of %d records of 1 KiB", txnRecords)
	b.put(Figure{Name: name + ": rate", Unit: "records/s", Goal: 2, More: true}, Value{cold.perSec, warm.perSec})
	b.put(Figure{Name: name + ": CPU", Unit: "s/GB"}, Value{cold.cpuPerGB, warm.cpuPerGB})
}

// txnProducer writes transactions to one partition. As clients of Apache Kafka 4 do, it tells the coordinator nothing of the
// partition (its leader does), and takes its next epoch from the end of a transaction.
type txnProducer struct {
	id          string
	tp          topic
	partition   int32
	leader      *conn
	coordinator *conn
	producer    int64
	epoch       int16
	value       []byte
}

func (b *Bench) txnProducer(tp topic, partition int32) *txnProducer {
	b.Helper()
	p := &txnProducer{id: fmt.Sprint("producer-", partition), tp: tp, partition: partition, value: make([]byte, txnValue)}
	for i := range p.value {
		p.value[i] = byte('a' + i%26)
	}
	var err error
	if p.leader, err = dial(tp.leaders[partition]); err != nil {
		b.Fatal(err)
	}
	if p.coordinator, err = dial(b.coordinator(ofTransactions, p.id)); err != nil {
		b.Fatal(err)
	}
	req, resp := kmsg.NewInitProducerIDRequest(), kmsg.NewInitProducerIDResponse()
	req.Version, req.TransactionalID, req.TransactionTimeoutMillis = initProducerIDVersion, &p.id, 60_000
	req.ProducerID, req.ProducerEpoch = -1, -1
	if err := p.coordinator.insist(&req, &resp, func() int16 { return resp.ErrorCode }); err != nil {
		b.Fatal(err)
	}
	p.producer, p.epoch = resp.ProducerID, resp.ProducerEpoch
	return p
}

func (p *txnProducer) close() {
	p.leader.close()
	p.coordinator.close()
}

// write writes n transactions.
func (p *txnProducer) write(n int) error {
	for range n {
		if err := p.transaction(); err != nil {
			return fmt.Errorf("%s, epoch %d: %w", p.id, p.epoch, err)
		}
	}
	return nil
}

func (p *txnProducer) transaction() error {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = p.producer, p.epoch, 0, true
	records, now := batch.NewBuilder(o), time.Now().UnixMilli()
	for range txnRecords {
		records.Append(now, nil, p.value, nil)
	}
	req, resp := kmsg.NewProduceRequest(), kmsg.NewProduceResponse()
	req.Version, req.TransactionID, req.Acks, req.TimeoutMillis = produceVersion, &p.id, -1, int32(patience/time.Millisecond)
	rt, rp := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	rt.Topic, rp.Partition, rp.Records = p.tp.name, p.partition, records.Build()
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	if err := p.leader.insist(&req, &resp, func() int16 { return resp.Topics[0].Partitions[0].ErrorCode }); err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	end, ended := kmsg.NewEndTxnRequest(), kmsg.NewEndTxnResponse()
	end.Version, end.TransactionalID, end.ProducerID, end.ProducerEpoch, end.Commit = endTxnVersion, p.id, p.producer, p.epoch, true
	if err := p.coordinator.insist(&end, &ended, func() int16 { return ended.ErrorCode }); err != nil {
		return fmt.Errorf("end: %w", err)
	}
	p.producer, p.epoch = ended.ProducerID, ended.ProducerEpoch
	return nil
}
