package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/query"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// A repair fetches as a consumer does. Followers serve those too (KIP-392), and only what is committed.

const (
	refetchTimeout = 5 * time.Second
	refetchBytes   = 1 << 20
)

var errNoRecords = errors.New("it has no committed records there")

// offer is what the other live replicas have for a damaged place.
type offer struct {
	patch      *storage.Patch // from the first one whose batches fit
	source     int32
	witness    int32 // an in-sync replica whose intact batches do not fit, or partition.None
	damagedToo bool  // an in-sync replica cannot read that place either
	refusals   []string
}

func (o *offer) helps() bool { return o.patch != nil || o.witness != partition.None }

// askReplicas fetches the batches of a damaged place, and changes nothing.
func (m *Repairer) askReplicas(ctx context.Context, job *job, d *storage.Damage) *offer {
	p, o := m.partitionOf(job.replica), &offer{witness: partition.None}
	tried := []int32{m.o.NodeID}
	for _, id := range slices.Concat(p.ISR, p.Replicas) {
		if b, ok := m.o.Host.Image().Broker(id); !ok || b.Fenced || slices.Contains(tried, id) {
			continue
		}
		tried = append(tried, id)
		peer := m.o.Host.Connect(id)
		patch, err := d.Plan(func(offset int64) ([]byte, error) { return m.fetchCommitted(ctx, peer, job.replica, offset) })
		peer.Close()
		switch {
		case err == nil:
			o.patch, o.source = patch, id
			return o
		case !slices.Contains(p.ISR, id):
		case errors.Is(err, storage.ErrNoFit) && o.witness == partition.None:
			o.witness = id
		case errors.Is(err, storage.ErrSourceDamaged), errors.Is(err, kerr.KafkaStorageError), errors.Is(err, kerr.CorruptMessage):
			o.damagedToo = true
		}
		o.refusals = append(o.refusals, fmt.Sprintf("broker %d: %v", id, err))
	}
	return o
}

// refetch repairs a damaged place with what the other replicas offer.
func (m *Repairer) refetch(ctx context.Context, job *job, d *storage.Damage, o *offer) error {
	switch {
	case o.patch != nil:
		return m.applyPatch(job, d, o.patch, o.source)
	case o.witness != partition.None:
		return m.replaceLog(ctx, job, d, o.witness)
	case len(o.refusals) == 0:
		return errors.New("there is no other live replica")
	}
	return errors.New(strings.Join(o.refusals, "; "))
}

// applyPatch goes ahead without evidence if there is no room for it: the bytes that it overwrites are nobody's last copy.
func (m *Repairer) applyPatch(job *job, d *storage.Damage, patch *storage.Patch, source int32) error {
	r := job.replica
	evidence, err := m.evidence.KeepDamaged(r.Topic(), r.ID(), d, patch)
	if err != nil {
		evidence = "not kept: " + err.Error()
	}
	if err := patch.Apply(); err != nil {
		if !errors.Is(err, storage.ErrChanged) {
			m.o.Host.Report(r, err)
		}
		return err
	}
	m.repaired.Add(1)
	m.o.Logger.Warn("repaired damaged records from another replica",
		"partition", r.String(), "from", patch.From, "to", patch.End-1, "broker", source, "evidence", evidence)
	return nil
}

// fetchCommitted returns batches from an offset on, valid until the next request to peer.
func (m *Repairer) fetchCommitted(ctx context.Context, peer Peer, r *partition.Replica, offset int64) ([]byte, error) {
	client := query.Client(peer.Do).WithTimeout(m.o.Clock, refetchTimeout)
	got, err := client.FetchOne(ctx, query.Fetch{Topic: r.Topic(), TopicID: r.TopicID(), MaxBytes: refetchBytes},
		query.Position{Index: r.ID(), Offset: offset, LeaderEpoch: -1, LastEpoch: -1})
	if err != nil {
		return nil, err
	}
	if len(got.RecordBatches) == 0 {
		return nil, errNoRecords
	}
	return got.RecordBatches, nil
}
