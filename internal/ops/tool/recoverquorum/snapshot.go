package recoverquorum

import (
	"math"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/ops/cli"
)

// The lost metadata may have handed out epochs and producer ids that logs and clients still hold, so these many are skipped.
const (
	epochGap      = 10_000
	producerIDGap = 1_000_000_000
)

// buildSnapshot returns the snapshot that starts the new quorum.
//
// It ends one offset after the log and in a later epoch. So every node that is not ahead must fetch it, and every node that has
// committed more finds that it contradicts its own log, and stops instead of forgetting topics.
func (r *recovery) buildSnapshot() (metalog.Content, error) {
	s := r.source
	epoch := max(s.Epoch, r.own.Epoch)
	highest := epoch
	var recs []records.Versioned
	for v := range s.Image.Records {
		switch rec := v.Record.(type) {
		case *records.RegisterBrokerRecord:
			fenced := *rec
			fenced.Fenced = true
			v.Record = &fenced
		case *records.PartitionRecord:
			highest = max(highest, rec.LeaderEpoch, rec.PartitionEpoch)
			v.Record = withoutLeader(*rec, s.Image.Features())
		case *records.ProducerIdsRecord:
			continue
		}
		recs = append(recs, v)
	}
	if highest > math.MaxInt32-2*epochGap {
		return metalog.Content{}, cli.Failf("the metadata has epoch %d, which is too high to skip %d more", highest, epochGap)
	}
	ids := records.NewProducerIdsRecord()
	ids.BrokerID, ids.BrokerEpoch, ids.NextProducerID = -1, -1, max(s.Image.NextProducerID(), 0)+producerIDGap
	recs = append(recs, records.Versioned{Record: &ids})

	if s.Version > 0 && r.self().Dir == uuid.Zero {
		return metalog.Content{}, cli.Failf("%s has no directory.id in meta.properties, which a voter of a dynamic quorum needs", r.own.path)
	}
	voters, err := kraft.NewVoterSet([]kraft.Voter{{Replica: r.self(), Endpoints: r.Endpoints, MaxVersion: kraft.MaxVersion}})
	return metalog.Content{
		ID:          kraft.Position{Offset: s.End.Offset + 1, Epoch: epoch + epochGap},
		TimestampMs: s.TimestampMs, Version: s.Version, Voters: &voters, Records: slices.Values(recs),
	}, err
}

// withoutLeader trusts no replica. The stored leader and ISR may be stale, and a stale leader would make a more complete replica
// truncate acknowledged records. With an empty ISR and ELR the controller compares the logs (unclean recovery).
func withoutLeader(p records.PartitionRecord, f image.Features) *records.PartitionRecord {
	if f.ELR() && p.Leader != image.NoLeader {
		p.LastKnownELR = []int32{p.Leader}
	}
	if f.ELR() || len(p.Replicas) > 1 { // without ELR, Apache Kafka elects even an only replica from the ISR alone
		p.ISR = []int32{}
	}
	p.Leader, p.EligibleLeaderReplicas = image.NoLeader, nil
	p.LeaderEpoch += epochGap
	p.PartitionEpoch += epochGap
	return &p
}
