package powercut

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// beforeVersion2 makes a client add its partitions itself and keep its epoch, as librdkafka does.
func beforeVersion2() kgo.Opt { return kgo.MaxVersions(kversion.V3_5_0()) }

// newProducers returns a producer of each transaction version, with its topic.
func (r *rig) newProducers(name string) []producer {
	r.create(nil, name+"-1", name+"-2")
	return []producer{r.newProducer(name+"-1", beforeVersion2()), r.newProducer(name + "-2")}
}

func (p producer) send(topic, value string) error {
	return p.client.ProduceSync(p.r.newContext(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
}

func TestHarmlessCutCostsNoProducerAnything(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			r := newRig(t, nodes)
			r.start()
			busy, ready, idle := r.newProducers("busy"), r.newProducers("ready"), r.newProducers("idle")
			for i := range busy {
				r.check(busy[i].begin("before"))
				r.check(ready[i].begin("before"))
				idle[i].commit("before")
			}
			r.writeBack()
			r.cutPower()
			for i := range busy {
				r.check(busy[i].send(busy[i].id, "after"))
				busy[i].end(kgo.TryCommit)
				ready[i].end(kgo.TryCommit)
				ready[i].commit("after")
				idle[i].commit("after")
				for _, p := range []producer{busy[i], ready[i], idle[i]} {
					r.expectCommitted(p.id, "before", "after")
				}
			}
		})
	}
}

func TestAcknowledgedCommitIsFinished(t *testing.T) {
	r := newRig(t, 3)
	r.start()
	r.create(nil, "debit")
	last := r.cluster.Nodes[2]
	created := testnode.Weir(t, "", "topics", "--bootstrap-server", last.Addr, "--create", "--topic", "credit",
		"--replica-assignment", fmt.Sprint(last.ID), "--config", "min.insync.replicas=1")
	if created.Code != 0 {
		t.Fatalf("%+v", created)
	}
	p := r.newProducer("debit", beforeVersion2())
	r.check(p.begin("100"))
	r.check(p.send("credit", "100"))
	last.Stop(t) // holds back the second marker
	r.check(p.client.EndTransaction(r.newContext(), kgo.TryCommit))
	r.expectCommitted("debit", "100")
	for _, n := range r.cluster.Nodes[:2] {
		n.Pause(t)
	}
	r.writeBack()
	for i, n := range r.cluster.Nodes[:2] {
		r.volumes[i].LosePower(t)
		n.Kill(t)
		r.volumes[i].Remount(t)
	}
	r.start()
	r.write("credit", "end")
	r.expectCommitted("credit", "100", "end")
}

func TestTransactionThatTheCoordinatorForgotCommitsWhole(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	producers := r.newProducers("orders")
	for _, p := range producers {
		p.commit("old")
	}
	r.writeBack()
	for _, p := range producers {
		r.check(p.begin("open"))
	}
	r.cutPower(transactionLog)
	for _, p := range producers {
		r.awaitState(p.id, "Ongoing")
		r.check(p.send(p.id, "new"))
		p.end(kgo.TryCommit)
		r.expectCommitted(p.id, "old", "open", "new")
	}
}

func TestDoomedRecordIsRefused(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	r.create(nil, "orders")
	p := r.newProducer("orders")
	r.check(p.begin("1"))
	r.writeBack()
	p.end(kgo.TryCommit)
	r.check(p.begin("open"))
	r.cutPower(transactionLog)
	if err := p.send("orders", "doomed"); !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Fatalf("a write in an epoch that the coordinator lacks returned %v", err)
	}
	r.newProducer("orders").commit("new")
	r.expectCommitted("orders", "1", "new")
}

func TestNextCommitDoesNotCoverALostAbort(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	r.create(nil, "orders")
	p := r.newProducer("orders")
	r.check(p.begin("aborted"))
	r.writeBack()
	p.end(kgo.TryAbort)
	r.cutPower("orders")
	p.commit("new")
	r.expectCommitted("orders", "new")
}

// KafkaJS keeps its epoch and its sequence numbers after an abort.
func TestGapFailsOnlyOneTransaction(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	r.create(nil, "orders")
	p := r.newProducer("orders", beforeVersion2())
	r.check(p.begin("kept"))
	r.writeBack()
	r.check(p.send("orders", "lost"))
	r.cutPower("orders")
	for range 2 {
		if err := p.sendAt(2, "refused"); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			t.Fatalf("a write after a gap in its transaction returned %v", err)
		}
	}
	p.end(kgo.TryAbort)
	r.check(p.sendAt(2, "new"))
}

// sendAt adds the topic to the transaction, and sends a record with a sequence number until the response is final.
func (p producer) sendAt(sequence int32, value string) (final error) {
	ctx := p.r.newContext()
	id, epoch, err := p.client.ProducerID(ctx)
	p.r.check(err)
	add := kmsg.NewPtrAddPartitionsToTxnRequest()
	add.TransactionalID, add.ProducerID, add.ProducerEpoch = p.id, id, epoch
	add.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: p.id, Partitions: []int32{0}}}
	_, err = add.RequestWith(ctx, p.client)
	p.r.check(err)

	o := batch.NewOptions()
	o.Transactional, o.ProducerID, o.ProducerEpoch, o.BaseSequence = true, id, epoch, sequence
	b := batch.NewBuilder(o)
	b.Append(time.Now().UnixMilli(), nil, []byte(value), nil)
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks, req.TimeoutMillis = &p.id, -1, 10_000
	rows := []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: p.id, Partitions: rows}}
	testnode.Until(p.r, timeout, "a final response", func() error {
		res, err := req.RequestWith(ctx, p.client)
		if err != nil {
			return err
		}
		final = kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
		if kerr.IsRetriable(final) {
			return final
		}
		return nil
	})
	return final
}

func TestOffsetsReturnWithTheirLog(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	r.create(nil, "jobs")
	r.write("jobs", "1", "2", "3")
	r.setOffset("jobs", 3)
	n := r.cluster.Nodes[0]
	folder, away := n.LogDirs[0]+"/jobs-0", n.Dir+"/away"
	n.Stop(t)
	r.check(os.CopyFS(away, os.DirFS(folder)))
	r.check(os.RemoveAll(folder))
	r.start()
	r.expectOffset("jobs", 0) // a consumer must get what is written meanwhile
	n.Stop(t)
	r.check(os.RemoveAll(folder))
	r.check(os.CopyFS(folder, os.DirFS(away)))
	r.start()
	r.expectCommitted("jobs", "1", "2", "3")
	r.expectOffset("jobs", 3)
}
