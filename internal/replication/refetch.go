package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/protocol/batch"
	"weir/internal/replication/partition"
	"weir/internal/storage"
)

// A repair fetches as a consumer does. Followers serve those too (KIP-392), and only what is committed.

const (
	refetchTimeout = 5 * time.Second
	refetchBytes   = 1 << 20
)

var errNoRecords = errors.New("it has no committed records there")

// refetch repairs a damaged place from the first live replica that has it.
func (m *Manager) refetch(ctx context.Context, job *repairJob, d *storage.Damage) error {
	p, witness := m.partitionOf(job.key()), partition.None
	tried := []int32{m.o.NodeID}
	var refusals []string
	for _, id := range slices.Concat(p.ISR, p.Replicas) {
		if b, ok := m.image.Load().Broker(id); !ok || b.Fenced || slices.Contains(tried, id) {
			continue
		}
		tried = append(tried, id)
		peer := m.connectForRepair(id)
		patch, err := d.Plan(func(offset int64) ([]byte, error) { return m.fetchCommitted(ctx, peer, job.replica, offset) })
		peer.Close()
		if err == nil {
			return m.applyPatch(job, d, patch, id)
		}
		if errors.Is(err, storage.ErrNoFit) && witness == partition.None && slices.Contains(p.ISR, id) {
			witness = id
		}
		refusals = append(refusals, fmt.Sprintf("broker %d: %v", id, err))
	}
	switch {
	case witness != partition.None:
		return m.replaceLog(ctx, job, d, witness)
	case len(refusals) == 0:
		return errors.New("there is no other live replica")
	}
	return errors.New(strings.Join(refusals, "; "))
}

func (m *Manager) connectForRepair(id int32) Peer {
	return m.o.Connect(id, fmt.Sprintf("broker-%d-repair", m.o.NodeID))
}

// applyPatch goes ahead without evidence if there is no room for it: the bytes that it overwrites are nobody's last copy.
func (m *Manager) applyPatch(job *repairJob, d *storage.Damage, patch *storage.Patch, source int32) error {
	r := job.replica
	evidence, err := m.repairs.evidence.KeepDamaged(r.Topic(), r.ID(), d, patch)
	if err != nil {
		evidence = "not kept: " + err.Error()
	}
	if err := patch.Apply(); err != nil {
		if !errors.Is(err, storage.ErrChanged) {
			m.report(r, err)
		}
		return err
	}
	m.repairs.repaired.Add(1)
	m.o.Logger.Warn("repaired damaged records from another replica",
		"partition", r.String(), "from", patch.From, "to", patch.End-1, "broker", source, "evidence", evidence)
	return nil
}

// fetchCommitted returns batches from an offset on, valid until the next request to peer.
func (m *Manager) fetchCommitted(ctx context.Context, peer Peer, r *partition.Replica, offset int64) ([]byte, error) {
	req, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = r.ID(), offset, refetchBytes
	req.ReplicaID, req.MaxBytes = -1, refetchBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: r.Topic(), TopicID: r.TopicID(), Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, refetchTimeout)
	defer cancel()
	response, err := peer.Do(ctx, req)
	if err != nil {
		return nil, err
	}
	res := response.(*kmsg.FetchResponse)
	if err := kerr.ErrorForCode(res.ErrorCode); err != nil {
		return nil, err
	}
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return nil, errors.New("its response lacks the partition")
	}
	got := res.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		return nil, err
	}
	if len(got.RecordBatches) == 0 {
		return nil, errNoRecords
	}
	return got.RecordBatches, nil
}

// readWhole returns an error unless a broker serves intact batches for all that is committed here.
func (m *Manager) readWhole(ctx context.Context, job *repairJob, id int32) error {
	peer := m.connectForRepair(id)
	defer peer.Close()
	for next, end := job.log.LogStart(), job.log.HighWatermark(); next < end; {
		raw, err := m.fetchCommitted(ctx, peer, job.replica, next)
		if errors.Is(err, errNoRecords) {
			return nil // its high watermark is behind, or compaction has left nothing
		}
		if err != nil {
			return err
		}
		from := next
		for e, rest, err := batch.NextEntry(raw); err == nil && e.CheckCRC() && e.LastOffset() >= next; e, rest, err = batch.NextEntry(rest) {
			next = e.LastOffset() + 1
		}
		if next == from {
			return fmt.Errorf("it has no intact batch at offset %d", next)
		}
	}
	return nil
}
