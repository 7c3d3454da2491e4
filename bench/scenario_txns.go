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

// transactions has six producers write one transaction after the other to three replicas.
func transactions(b *Bench) func() {
	count := volume(b, 75, 3)
	return func() {
		tp := b.topic(6, members)
		ps := make([]*txnProducer, tp.partitions)
		for i := range ps {
			ps[i] = b.txnProducer(tp, int32(i))
			defer ps[i].close()
			b.check(ps[i].write(1)) // the first one waits for connections between the brokers
		}
		b.throughput(goals{rate: 2}, func() work {
			start, errs := time.Now(), make([]error, len(ps))
			var wg sync.WaitGroup
			for i, p := range ps {
				wg.Go(func() { errs[i] = p.write(count) })
			}
			wg.Wait()
			b.check(errors.Join(errs...))
			records := int64(count * len(ps) * txnRecords)
			return work{bytes: records * txnValue, records: records, took: time.Since(start)}
		})
		b.drop(tp)
	}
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
	p := &txnProducer{id: fmt.Sprint(tp.name, "-", partition), tp: tp, partition: partition, value: make([]byte, txnValue)}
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
