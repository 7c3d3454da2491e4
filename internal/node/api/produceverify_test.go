package api

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
)

// busyTxns is a coordinator with a transaction that hangs. The first question
// ends the producer's connection.
type busyTxns struct {
	TxnAsks
	asked int
	leave context.CancelFunc
}

func (b *busyTxns) Ask(
	_ context.Context, _ string, _ int64, _ int16, ps []checkpoint.TopicPartition, _ bool,
) ([]*kerr.Error, error) {
	b.asked++
	b.leave()
	time.Sleep(10 * time.Millisecond) // in a bubble: without end this takes a second
	return make([]*kerr.Error, len(ps)), nil
}

func (*busyTxns) MayHang(*partition.Replica, int64) bool { return true }

type staticConfigs struct{ e *config.Effective }

func (c staticConfigs) Effective() *config.Effective { return c.e }

func newVerifyingProduce(t *testing.T, r *rig, txns TxnAsks) *Produce {
	const file = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"
	static, _, err := config.Load("test", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	return &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock, Verification: Verification{
		Txns: txns, Configs: staticConfigs{config.NewEffective(static, nil, nil)},
		Backoff: 20 * time.Millisecond, BackoffMax: time.Second, Clock: r.clock,
	}}
}

func newTransactionalRequest() *kmsg.ProduceRequest {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = 7, 0, 0, true
	b := batch.NewBuilder(o)
	b.Append(time.Now().UnixMilli(), nil, []byte("v"), nil)
	req := produceRequest(-1, 0)
	req.TransactionID = new("a")
	req.Topics[0].Partitions[0].Records = b.Build()
	return req
}

// A producer that has gone is not asked for again and again.
func TestVerificationEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1)
		ctx, cancel := context.WithCancel(t.Context())
		txns := &busyTxns{leave: cancel}
		p, req := newVerifyingProduce(t, r, txns), newTransactionalRequest()
		if row := r.rows(p.Handle(ctx, r.call(), req))[0]; row.ErrorCode != kerr.ConcurrentTransactions.Code {
			t.Errorf("%+v", row)
		}
		if txns.asked != 1 {
			t.Errorf("asked %d times", txns.asked)
		}
	})
}

// stalledTxns is a coordinator that does not respond in time.
type stalledTxns struct{ fixedTxns }

func (stalledTxns) Ask(
	context.Context, string, int64, int16, []checkpoint.TopicPartition, bool,
) ([]*kerr.Error, error) {
	return nil, txnruntime.ErrStalled
}

func TestStalledVerificationClosesTheConnection(t *testing.T) {
	r := newRig(t, 1, 1)
	p := newVerifyingProduce(t, r, stalledTxns{})
	res := p.Handle(t.Context(), r.call(), newTransactionalRequest())
	if failure, _ := res.(wire.Fail); !errors.Is(failure.Err, txnruntime.ErrStalled) {
		t.Errorf("got %+v", res)
	}
}

func TestVerificationThatFailsAtOnceKeepsTheConnection(t *testing.T) {
	for _, err := range []*kerr.Error{kerr.CoordinatorNotAvailable, kerr.NetworkException} {
		r := newRig(t, 1, 1)
		p := newVerifyingProduce(t, r, fixedTxns{err})
		row := r.rows(p.Handle(t.Context(), r.call(), newTransactionalRequest()))[0]
		if row.ErrorCode != kerr.NotEnoughReplicas.Code {
			t.Errorf("after %s: got %+v", err.Message, row)
		}
	}
}
