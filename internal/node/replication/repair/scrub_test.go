package repair

import (
	"errors"
	"slices"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/storagetest"
)

// intactHost has replicas without damage. The repairs themselves are tested with their real host, in package replication.
type intactHost struct {
	Host
	replicas []*partition.Replica
}

func (h *intactHost) Replicas() []*partition.Replica { return slices.Clone(h.replicas) }

func newIntactHost(t *testing.T, c clock.Clock, partitions int32) *intactHost {
	t.Helper()
	static, _, err := config.Load("test", []byte("process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	topic, err := config.NewEffective(static, nil, nil).Topic(nil)
	if err != nil {
		t.Fatal(err)
	}
	h := &intactHost{}
	for p := range partitions {
		o := storagetest.Options("a", p)
		o.Config, o.Clock = topic, c
		o.Evidence.HadCleanShutdown = false
		log := storagetest.Open(t, o)
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(c.Now().UnixMilli(), nil, []byte("x"), nil)
		_, err = log.Append(b.Build(), storage.Append{Assign: true, Origin: producer.OriginReplication, TxnVersion: -1})
		if err = errors.Join(err, log.Local().CloseIdle()); err != nil {
			t.Fatal(err)
		}
		h.replicas = append(h.replicas, partitiontest.New(t, log, partition.Options{Clock: c}))
	}
	return h
}

func TestScrubKeepsItsRateAndItsPlace(t *testing.T) {
	now := clock.NewManual(time.UnixMilli(1_700_000_000_000))
	host := newIntactHost(t, now, 20)
	m := New(Options{Host: host, Clock: now})
	size := host.replicas[0].Log().Size()
	for range 20 { // a restart after every second
		s := m.NewScrubber(scrubOpenCost + size)
		s.Step(t.Context())
		if len(s.queue) != 19 || s.queue[0].replica.ID() != int32((now.Now().Unix()+1)%20) {
			t.Fatalf("%d segments are left, the next in %s", len(s.queue), s.queue[0].replica)
		}
		now.Advance(time.Second)
	}
	for _, r := range host.replicas {
		for _, seg := range r.Log().Local().Segments() {
			if open := seg.OpenFiles(); open > 0 {
				t.Errorf("%d files are left open", open)
			}
		}
	}
	if got := m.Counts().ScrubbedBytes; got != 20*size {
		t.Errorf("%d bytes were scrubbed, want %d", got, 20*size)
	}
}
