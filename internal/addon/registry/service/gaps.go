package service

import (
	"errors"

	"weir/internal/addon/registry"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

const (
	// electionIDs is far more than are given while a replica is out of sync.
	electionIDs = 10_000
	// failoverIDs also covers what the source has skipped after elections of its own.
	failoverIDs = 10 * electionIDs
)

// gapsOf returns the events in which the topic may have lost schemas, oldest first.
func gapsOf(img *image.Image) []registry.Gap {
	id := image.PartitionID{Topic: leadershipOf(img).topic}
	p := img.Partition(id)
	if p == nil {
		return nil
	}
	return listGaps(img.MirrorOf(registry.Topic), img.Losses(id), len(p.Replicas))
}

func listGaps(m *mirror.Topic, losses image.Losses, replicas int) []registry.Gap {
	var gaps []registry.Gap
	if m != nil {
		losses = losses.Since(m.EndedMs) // a mirror copies again what it has lost
		if m.How == mirror.Failover {
			// The record of an earlier failover may not have been mirrored back, or was dropped by a rejoin.
			// The two counters have grown since, so this one skips further.
			ids := failoverIDs*(1+m.Reversals) + electionIDs*m.Counter
			gaps = append(gaps, registry.Gap{TimeMs: max(m.EndedMs, 1), IDs: ids}) // older releases stored no time
		}
	}
	for _, loss := range losses {
		gap := registry.Gap{TimeMs: loss.TimeMs}
		if replicas > 1 { // a sole replica has flushed all that it acknowledged
			gap.IDs = electionIDs
		}
		gaps = append(gaps, gap)
	}
	return gaps
}

// skipLostIDs returns the records that must precede a write, and the state after them.
func skipLostIDs(state *registry.State, img *image.Image) ([]registry.Record, *registry.State, error) {
	records := state.SkipIDs(gapsOf(img))
	if len(records) == 0 {
		return nil, state, nil
	}
	next, skipped := state.Apply(records)
	return records, next, errors.Join(skipped...)
}
