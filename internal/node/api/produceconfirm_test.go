package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
)

func buildSequencedBatch(sequence int32) []byte {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = 7, 0, sequence
	b := batch.NewBuilder(o)
	b.Append(1000, nil, []byte("v"), nil)
	return b.Build()
}

func TestSequenceErrorNeedsConfirmedLeader(t *testing.T) {
	current := func(context.Context, *rig) error { return nil }
	replaced := func(_ context.Context, r *rig) error {
		c := records.NewPartitionChangeRecord()
		c.TopicID, c.PartitionID, c.Leader = rigTopic, 0, 2
		r.change(records.Versioned{Record: &c})
		return nil
	}
	silent := func(ctx context.Context, _ *rig) error { <-ctx.Done(); return ctx.Err() }
	gap, notLeader := kerr.OutOfOrderSequenceNumber.Code, kerr.NotLeaderForPartition.Code
	for name, c := range map[string]struct {
		isHeard bool
		catchUp func(context.Context, *rig) error
		want    [3]int16 // the last partition gets the right sequence
		took    time.Duration
	}{
		"still the leader":  {true, current, [3]int16{gap, gap, 0}, 0},
		"replaced":          {true, replaced, [3]int16{notLeader, gap, 0}, 0},
		"silent controller": {true, silent, [3]int16{notLeader, notLeader, 0}, maxControllerWait},
		"no controller":     {false, silent, [3]int16{notLeader, notLeader, 0}, 0},
	} {
		for _, version := range []int16{12, 13} {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, 3, 1)
				p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock, Waits: r.newWaits()}
				p.Waits.isHeard = func() bool { return c.isHeard }
				p.Waits.catchUp = func(ctx context.Context) error { return c.catchUp(ctx, r) }
				produce := func(sequences ...int32) (codes [3]int16) {
					req := produceRequest(-1, 0, 1, 2)
					if req.Version = version; version >= 13 {
						req.Topics[0].Topic, req.Topics[0].TopicID = "", rigTopic
					}
					for i, sequence := range sequences {
						req.Topics[0].Partitions[i].Records = buildSequencedBatch(sequence)
					}
					for i, row := range r.rows(p.Handle(t.Context(), r.call(), req)) {
						codes[i] = row.ErrorCode
						if unconfirmed := row.ErrorCode == notLeader && name != "replaced"; unconfirmed != (row.ErrorMessage != nil) {
							t.Errorf("%s: partition %d has the message %v", name, i, row.ErrorMessage)
						}
					}
					return codes
				}
				began := time.Now()
				first, second := produce(0, 0, 0), produce(2, 2, 1)
				if took := time.Since(began); first != [3]int16{} || second != c.want || took != c.took {
					t.Errorf("%s, v%d: got %v and %v after %v, want %v after %v", name, version, first, second, took, c.want, c.took)
				}
			})
		}
	}
}

func TestSequenceErrorWithoutAcksIsNotConfirmed(t *testing.T) {
	r := newRig(t, 1, 1)
	p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock, Waits: r.newWaits()}
	p.Waits.catchUp = func(context.Context) error { t.Error("the request waited for the controller"); return nil }
	produce := func(sequence int32) wire.Response {
		req := produceRequest(0, 0)
		req.Topics[0].Partitions[0].Records = buildSequencedBatch(sequence)
		return p.Handle(t.Context(), r.call(), req)
	}
	if res := produce(0); res != (wire.NoAnswer{}) {
		t.Fatalf("the first batch got a %T", res)
	}
	if _, closed := produce(2).(wire.Fail); !closed {
		t.Error("a sequence gap with acks=0 must close the connection")
	}
}
