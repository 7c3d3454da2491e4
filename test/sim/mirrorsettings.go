package sim

import (
	"slices"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/mirror"
)

// FirstMirrorSeed is the first seed with two clusters. All later ones have two as well.
const FirstMirrorSeed = 1_000_000_001

// graceMs is how long a source must look shorter before its mirror stops. As in the product, it outlasts an election.
const graceMs = 600

// mirrorTimeout replaces recoveryTimeout. A link takes 150 rounds to replace an offset that a late commit has overwritten.
const mirrorTimeout = 30 * time.Second

// The coordinators' topics in a mirror run.
const (
	offsetsTopic topicKind = groupruntime.OffsetsTopic
	statesTopic  topicKind = txnruntime.Topic
)

// internal reports whether brokers write the topic, and no client does.
func (k topicKind) internal() bool { return k == copiesTopic || k == offsetsTopic || k == statesTopic }

// MirrorSettings is what a seed decides for a run with two clusters. The other settings describe the source.
type MirrorSettings struct {
	Kafka     string        // the release whose API versions the source offers; empty: the newest
	LinkAfter time.Duration // the link is created this long after the first write
	Cutover   mirror.Ending // empty: the mirror goes on
	Calm      bool          // the cutover begins when faults have ended
	Careless  bool          // the source's producers go on during a promotion
	Reverse   bool          // the old source mirrors back afterwards
	Return    bool          // and is promoted
	Grow      bool          // the source's first topic gets a second partition
	Recreate  bool          // the source's last topic is deleted and created again
	Pauses    bool          // the operator pauses and resumes the link
	SkipGaps  bool          // the operator lets partitions continue after a gap
	OldTxnID  bool          // a transactional id of the destination is older than the link
	Resolves  bool          // both clusters have __transaction_state, so their leaders end hanging transactions
	Expiry    bool          // committed offsets expire within the run
	FetchSize int32

	Rehearsals int  // failovers that are undone before the cutover
	Staged     bool // the first topic is promoted before the other

	MirrorHazards []hazard // of the destination
	MirrorDirs    int
	MirrorTiered  bool // the destination keeps its mirrors in both tiers, as Settings.Tier describes
}

func drawMirrored(d *rng.Source) Settings {
	const ms = time.Millisecond
	oneIn := func(n int) bool { return d.IntN(n) == 0 }
	s, other := drawStorage(d), drawStorage(d)
	s.Mirrored, s.Nodes, s.Detection = true, voters, ""
	s.Length, s.FaultEvery, s.Pace = oneOf(d, 1500*ms, 2200*ms), oneOf(d, 150*ms, 300*ms, 500*ms), oneOf(d, 30*ms, 50*ms)
	s.SegmentBytes, s.Logs.DeleteRetention = oneOf(d, 500, 900, 2500), oneOf(d, 400*ms, 24*time.Hour, 24*time.Hour)
	m := MirrorSettings{
		Kafka: oneOf(d, "", "", "", "1.0", "2.0", "2.3"), LinkAfter: oneOf(d, 0, 100*ms, 700*ms),
		Cutover: oneOf(d, "", mirror.Promote, mirror.Promote, mirror.Failover, mirror.Failover),
		Calm:    oneIn(5), Careless: oneIn(5), Grow: oneIn(4), Pauses: oneIn(5), SkipGaps: !oneIn(3), FetchSize: oneOf[int32](d, 300, 1<<16),
		MirrorHazards: other.Logs.Hazards, MirrorDirs: other.Logs.Dirs,
	}
	kinds := []topicKind{txnTopic, txnTopic, compactTopic, compactTxnTopic, compactTxnTopic, mixedTopic, sizedTxnTopic, lossyTopic, lossyTopic, lossyTopic}
	s.Logs.Topics = []topicKind{oneOf(d, kinds...)}
	if k := oneOf(d, append(kinds, agedTopic)...); oneIn(3) && !m.Grow && k != s.Logs.Topics[0] {
		s.Logs.Topics = append(s.Logs.Topics, k)
	}
	m.Recreate = !m.Grow && oneIn(12)
	if m.Cutover != "" {
		m.OldTxnID = oneIn(4)
		// The old source becomes a mirror, and the model has no mirror with unclean elections.
		m.Reverse = m.Kafka == "" && !m.Recreate && !slices.Contains(s.Logs.Topics, lossyTopic) && !oneIn(3)
		m.Return = m.Reverse && oneIn(3)
	}
	if m.MirrorTiered = oneIn(5) && !s.policy(s.Logs.Topics[0]).compacted; m.MirrorTiered {
		s.Tier, s.SegmentBytes, m.MirrorHazards = drawTiered(d).Tier, min(s.SegmentBytes, 1500), append(m.MirrorHazards, storeHazard)
	}
	// The model cannot rewind a remote tier, or follow a second mirror of a source with several histories.
	if !m.Recreate && !m.MirrorTiered && !slices.Contains(s.Logs.Topics, lossyTopic) {
		m.Rehearsals = oneOf(d, 0, 0, 1, 2)
	}
	m.Staged = m.Cutover == mirror.Promote && len(s.Logs.Topics) > 1 && !m.Recreate && !m.Return
	if m.Resolves = slices.ContainsFunc(s.Logs.Topics, topicKind.transactional) && oneIn(2); m.Resolves {
		s.Logs.Topics = append(s.Logs.Topics, statesTopic)
	}
	m.Expiry = oneIn(4)
	s.Logs.Topics, s.Mirror = append(s.Logs.Topics, offsetsTopic), m
	return s
}

// destination returns the settings of the second cluster, which begins without topics of its own.
func (s Settings) destination() Settings {
	s.Logs.Topics, s.Logs.Hazards, s.Logs.Dirs = []topicKind{offsetsTopic}, s.Mirror.MirrorHazards, s.Mirror.MirrorDirs
	if s.Mirror.OldTxnID || s.Mirror.Resolves {
		s.Logs.Topics = append(s.Logs.Topics, statesTopic)
	}
	if s.Tiered = s.Mirror.MirrorTiered; s.Tiered {
		s.Logs.Topics = append(s.Logs.Topics, copiesTopic)
	}
	return s
}

// MirrorCounters is how often what happened in runs with two clusters.
type MirrorCounters struct {
	Copied, Holes, LateStarts, LinkCuts, Pauses, Grown     int
	SourceLosses, Diverged, Recreated, Skipped, Outwaited  int
	Promotions, Failovers, Aborted, Split, LostRecords     int
	Reversals, Dropped, Recopied, Returns, Rejoins, Stages int
	ToolCrashes, ToolsTwice, Intrusions, LaterWrites       int
	Collisions, RenewedIDs, SyncedOffsets, LaterCommits    int
	EarlyCommits, ExpiredCopies, CoveredOffsets            int
	Resolved, ResolvedCompacted, Reconciled                int
	TieredMirrors                                          int
}

func (c *MirrorCounters) mirrorCounts() []named {
	return []named{
		{"mirrored batches", &c.Copied},
		{"offsets compacted before they were mirrored", &c.Holes},
		{"mirrors that began above offset 0", &c.LateStarts},
		{"faults of the link", &c.LinkCuts},
		{"paused links", &c.Pauses},
		{"partitions added to a mirror", &c.Grown},
		{"sources that lost committed records", &c.SourceLosses},
		{"stops: the source diverged", &c.Diverged},
		{"stops: the source was created again", &c.Recreated},
		{"offsets deleted before they were mirrored", &c.Skipped},
		{"stops: tombstones may be gone", &c.Outwaited},
		{"promoted partitions", &c.Promotions},
		{"partitions failed over", &c.Failovers},
		{"transactions aborted by a failover", &c.Aborted},
		{"of those, committed at the source", &c.Split},
		{"records lost by a failover", &c.LostRecords},
		{"reversed partitions", &c.Reversals},
		{"records dropped and kept by a reversal", &c.Dropped},
		{"reversed logs that were copied whole", &c.Recopied},
		{"partitions promoted after a reversal", &c.Returns},
		{"partitions rejoined after a rehearsal", &c.Rejoins},
		{"promotions in stages", &c.Stages},
		{"commands killed midway", &c.ToolCrashes},
		{"commands run twice at once", &c.ToolsTwice},
		{"writes refused by a mirror", &c.Intrusions},
		{"batches acked after the end of a mirror", &c.LaterWrites},
		{"writes with a colliding producer id", &c.Collisions},
		{"old transactional ids with a new producer id", &c.RenewedIDs},
		{"mirrored group offsets", &c.SyncedOffsets},
		{"offset commits before the end of a mirror", &c.EarlyCommits},
		{"mirrored offsets compared with their results", &c.CoveredOffsets},
		{"mirrored offsets that expired", &c.ExpiredCopies},
		{"offset commits after the end of a mirror", &c.LaterCommits},
		{"transactions ended by their leader", &c.Resolved},
		{"of those, in compacted logs", &c.ResolvedCompacted},
		{"offsets stored again after a loss", &c.Reconciled},
		{"mirrors with records only in the remote tier", &c.TieredMirrors},
	}
}
