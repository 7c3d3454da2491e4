package api

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/common/protocol/software"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
	"weir/internal/node/replication/partition"
)

var errCutOff = errors.New("a transactional write was not stored, " +
	"because this broker reaches neither the controller nor its followers")

// CutOff lets a broker that may have been replaced without its knowledge send clients elsewhere. The other machines
// may instead be down, so it gives up only what it cannot do without them. In particular, Metadata goes on naming it,
// and it serves every committed record. The zero value is never cut off.
type CutOff struct {
	NodeID int32
	// PossibleSuccessors is the method of cutoff.Monitor.
	PossibleSuccessors func() []int32
	// LacksController is the method of lifecycle.Lifecycle.
	LacksController func() bool
}

func (c CutOff) isSuspected() bool {
	return c.PossibleSuccessors != nil && len(c.PossibleSuccessors()) > 0
}

// mayHaveLost reports whether this broker leads a partition whose next leader may have taken over.
// That replica is silent, and either in the ISR or needed by it, so nothing can be committed here. p may be nil.
func (c CutOff) mayHaveLost(img *image.Image, p *image.Partition) bool {
	if !c.isSuspected() || p == nil || p.Leader != c.NodeID {
		return false
	}
	return slices.Contains(c.PossibleSuccessors(), standing.NextLeader(img, p))
}

// checkCutOff keeps a transactional producer that has found its new coordinator from stalling again at its old leader.
// After an error the connection must be closed, or the producer would go on asking this broker for metadata.
func (s *produceState) checkCutOff() error {
	if s.req.TransactionID == nil || !s.handler.CutOff.isSuspected() || !s.namesLostPartition() {
		return nil
	}
	if !s.conn.Quirks().Has(software.HasFewRetries) {
		return errCutOff
	}
	// Sarama has three retries, and before each it may get its metadata from this broker again. Further refusals would
	// thus fail some transactions that can instead wait for the end of the cut.
	isFirst := s.handler.disconnected.add(*s.req.TransactionID, s.handler.Clock.Now())
	if isFirst {
		return errCutOff
	}
	return nil
}

// recentIDs is a set of transactional ids that is emptied a minute after its first entry. The zero value is ready.
type recentIDs struct {
	mu      sync.Mutex
	ids     map[string]bool
	expires time.Time
}

// add reports false if the id is there already, or if the set is full.
func (r *recentIDs) add(id string, now time.Time) bool {
	const maxIDs = 1000
	r.mu.Lock()
	defer r.mu.Unlock()
	if !now.Before(r.expires) {
		r.ids = map[string]bool{}
		r.expires = now.Add(time.Minute)
	}
	if r.ids[id] || len(r.ids) >= maxIDs {
		return false
	}
	r.ids[strings.Clone(id)] = true // the id may point into the request's buffer
	return true
}

func (s *produceState) namesLostPartition() bool {
	for topic, index := range s.visitPartitions {
		p, _ := topic.Partition(index)
		if s.handler.CutOff.mayHaveLost(s.img, p) {
			return true
		}
	}
	return false
}

// redirectIfCutOff fails an empty fetch of Sarama, which otherwise refreshes its metadata only every ten minutes.
// Other libraries get no such error, because it stalls the healthy partitions of some.
func (f *consumerFetch) redirectIfCutOff() {
	if f.size > 0 || f.isLoading || !f.handler.CutOff.isSuspected() {
		return
	}
	if !f.call.Conn.Quirks().Has(software.RefreshesRarely) {
		return
	}
	for _, p := range slices.SortedFunc(maps.Values(f.session.parts), compareParts) {
		hasFailed := p.row != nil && p.row.ErrorCode != 0
		if hasFailed || !f.handler.CutOff.mayHaveLost(f.img, partitionOf(f.img, p)) {
			continue
		}
		f.fail(p, &partition.NotLeaderError{ // a hint would need the new epoch
			Topic: p.topic, Partition: p.key.partition, Leader: partition.None, LeaderEpoch: partition.None,
		})
		f.session.enqueue(p)
	}
}
