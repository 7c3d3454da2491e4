package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/rng"
	"weir/internal/node/replication/partition"
)

// topicKind is the name of a topic with one partition, and says how it is configured and written.
type topicKind string

const (
	agedTopic       topicKind = "aged"       // retention by time
	sizedTopic      topicKind = "sized"      // retention by size
	txnTopic        topicKind = "txn"        // transactions, no retention
	compactTopic    topicKind = "compact"    // compaction
	compactTxnTopic topicKind = "compacttxn" // compaction and transactions
	mixedTopic      topicKind = "mixed"      // compaction, transactions and retention by time
	lossyTopic      topicKind = wildTopic    // retention by size, min.insync.replicas=1 and unclean elections

	// Only in tiered runs.
	agedTxnTopic  topicKind = "agedtxn"
	sizedTxnTopic topicKind = "sizedtxn"
	copiesTopic   topicKind = tier.MetadataTopic
)

func (k topicKind) transactional() bool {
	return k == txnTopic || k == compactTxnTopic || k == mixedTopic || k == agedTxnTopic || k == sizedTxnTopic
}

// LogSettings is what a seed decides for a storage run.
type LogSettings struct {
	Topics          []topicKind
	Hazards         []hazard // a run has only some, so that those meet often
	Dirs            int      // log directories of each node
	Keys            int
	DeleteRetention time.Duration
	FileDeleteDelay time.Duration
	CleanerRate     int // bytes per second; 0: no limit
	CleanerKeys     int // that fit into the cleaner's map
	CleanerBackoff  time.Duration
	ScrubEvery      time.Duration // about how long the scrub takes for a segment
	ReadEvery       time.Duration // 0: no consumer reads before the end
	CheckpointEvery int           // maintenance rounds between writes of log starts and recovery points
}

func oneOf[T any](d *rng.Source, of ...T) T { return of[d.IntN(len(of))] }

func drawStorage(d *rng.Source) Settings {
	const ms = time.Millisecond
	s := Settings{
		Storage: true, Nodes: oneOf(d, 3, 3, 3, 3, 4), Length: oneOf(d, 2500*ms, 3500*ms), DelayMs: oneOf(d, 2, 5), LossPercent: oneOf(d, 0, 0, 1),
		FaultEvery: oneOf(d, 80*ms, 150*ms, 250*ms), SegmentBytes: oneOf(d, 500, 900, 2500), BatchBytes: 1 << 20, FetchBytes: 1 << 20,
		AtomicBytes: 1 << 19, Snapshot: oneOf[int64](d, 4000, 1<<20), Pace: oneOf(d, 30*ms, 60*ms), Window: oneOf(d, 1, 3), MinISR: 2,
		SessionSlots: 1000, Detection: oneOf(d, "", "", "", "", "", detectEagerly),
		Logs: LogSettings{
			Dirs: oneOf(d, 1, 2, 2), Keys: oneOf(d, 4, 20, 60), DeleteRetention: oneOf(d, 150*ms, 150*ms, 24*time.Hour),
			FileDeleteDelay: oneOf(d, 0, 100*ms, time.Minute), CleanerRate: oneOf(d, 0, 20_000), CleanerKeys: oneOf(d, 16, 256, 256),
			CleanerBackoff: oneOf(d, 60*ms, 250*ms), ScrubEvery: oneOf(d, 100*ms, time.Second), ReadEvery: oneOf(d, 100*ms, 400*ms),
			CheckpointEvery: oneOf(d, 3, 12, 1000),
		},
	}
	if d.IntN(2) == 0 { // damage stays unnoticed until something builds on it
		s.Logs.ScrubEvery, s.Logs.ReadEvery = 10*time.Second, 0
	}
	s.Logs.Topics = []topicKind{oneOf(d, compactTopic, compactTxnTopic, compactTxnTopic, mixedTopic, txnTopic, lossyTopic)}
	if s.Logs.Topics[0] == txnTopic && d.IntN(3) > 0 {
		s.SegmentBytes = 1 << 20 // so that the active segment holds old records
	} else if d.IntN(2) == 0 {
		if k := oneOf(d, agedTopic, sizedTopic, txnTopic, compactTopic, lossyTopic); k != s.Logs.Topics[0] {
			s.Logs.Topics = append(s.Logs.Topics, k)
		}
	}
	for len(s.Logs.Hazards) < 3 {
		s.Logs.Hazards = slices.DeleteFunc(allHazards(), func(h hazard) bool { return d.IntN(5) >= 2 || h == moveHazard && s.Logs.Dirs == 1 })
	}
	return s
}

func (s Settings) policy(k topicKind) (p policy) {
	age, size := 1200*time.Millisecond, int64(1500)
	if s.Tiered || s.Mirror.MirrorTiered {
		age, size = tieredRetention, tieredRetentionBytes
	}
	switch k {
	case offsetsTopic, statesTopic:
		return policy{compacted: true, deleteRetention: 24 * time.Hour}
	case agedTopic, agedTxnTopic, mixedTopic:
		p.retention = age
	case sizedTopic, sizedTxnTopic, lossyTopic:
		p.retentionBytes = size
	}
	p.compacted, p.deleteRetention = k == compactTopic || k == compactTxnTopic || k == mixedTopic, s.Logs.DeleteRetention
	return p
}

// configureStorageTopic sets the keys that a topic's kind asks for.
func (w *World) configureStorageTopic(t *kmsg.CreateTopicsRequestTopic) {
	set := func(key string, value any) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(fmt.Sprint(value))})
	}
	kind := topicKind(t.Topic)
	p := w.set.policy(kind)
	t.NumPartitions = 1
	set("index.interval.bytes", 150)
	set("file.delete.delay.ms", w.set.Logs.FileDeleteDelay.Milliseconds())
	if p.retention > 0 {
		set("retention.ms", p.retention.Milliseconds())
	}
	if p.retentionBytes > 0 {
		set("retention.bytes", p.retentionBytes)
	}
	if kind == copiesTopic {
		set("internal.segment.bytes", 16<<10) // one batch may update many segments
		set("retention.ms", -1)
	}
	if w.set.tiers(kind) && !w.set.Tier.StartsLocal {
		for _, c := range w.set.tierConfigs(tieringOn) {
			set(c[0], c[1])
		}
	}
	if !p.compacted {
		return
	}
	set("delete.retention.ms", p.deleteRetention.Milliseconds())
	set("min.cleanable.dirty.ratio", 0.01)
	if kind == mixedTopic {
		set("cleanup.policy", "compact,delete")
	} else {
		set("cleanup.policy", "compact")
	}
}

// startWriters begins the models and clients of a storage run.
func (w *World) startWriters() {
	for _, t := range w.check.parts {
		l := newLedger(w, t, topicKind(t.topic))
		l.inheritNoPolicy()
		w.ledgers = append(w.ledgers, l)
		if l.kind == copiesTopic {
			continue
		}
		for i := range 2 {
			c := &writer{w: w, l: l, lanes: -10 - int32(len(w.writers)), transactional: l.kind.transactional() && (i == 0 || w.oneIn(2))}
			w.writers = append(w.writers, c)
			w.clients.Go(c.run)
		}
	}
	if w.set.Logs.ReadEvery > 0 {
		w.readSometimes()
	}
}

func (w *World) anyLedger() *ledger { return oneOf(w.random(), w.ledgers...) }

// runStorage lets the hazards happen, and then requires every kind of progress and reads every replica.
func (w *World) runStorage() {
	if w.set.Protected {
		w.protectTopics()
	}
	if w.set.Files != "" {
		w.node(addedNode).restartIn(w.between(0, 90)) // before the first hazard
	}
	w.after(w.between(100, 600), w.injectHazard)
	w.pass(w.set.Length)
	w.endHazards()
	w.heal()
	if w.set.Tiered {
		w.resumeTiering()
	}
	var stable []int64
	for _, l := range w.ledgers {
		stable = append(stable, l.lastStable())
	}
	w.awaitProgress(func() error {
		for i, l := range w.ledgers {
			stable[i] = min(stable[i], l.end()) // an election may yet show that a tail is lost
			if err := l.checkEach(func(n *node, r *partition.Replica) error { return l.checkBackgroundWork(n, r, stable[i]) }); err != nil {
				return err
			}
		}
		return nil
	})
	w.floodCalmly()
	if w.set.Files != "" {
		w.replaceKeeper()
	}
	if w.set.Tiered {
		w.exerciseTiers()
	}
	w.isEnding = true
	w.awaitProgress(w.checkAllSettled)
	w.finishBackups()
	if w.set.Tiered {
		w.finishTiers()
	}
	w.awaitExpiry()
	if w.set.Files != "" {
		w.chooseBriefRetention()
	}
	for _, l := range w.ledgers {
		if w.isSingle() && !w.set.Tiered && l.allowsTrim() && l.retention == 0 {
			l.damageOnlyReplica()
		}
	}
	for _, n := range w.nodes {
		if n.up {
			n.countBackgroundWork()
		}
	}
}

func (w *World) checkAllSettled() error {
	if i := slices.IndexFunc(w.writers, func(c *writer) bool { return !c.done }); i >= 0 {
		return fmt.Errorf("a writer of %s does not finish: %w", w.writers[i].l.t.name, w.writers[i].lastErr)
	}
	var errs []error
	for _, l := range w.ledgers {
		errs = append(errs, l.checkEach(l.checkSettled))
	}
	return errors.Join(errs...)
}

// awaitProgress lets time pass until check succeeds.
func (w *World) awaitProgress(check func() error) {
	began, nextAct, timeout := w.clock.Now(), operatorDelay, recoveryTimeout
	if w.set.Mirrored {
		timeout = mirrorTimeout
	}
	for w.err == nil {
		err := check()
		if err == nil {
			return
		}
		waited := w.clock.Now().Sub(began)
		if waited > timeout {
			w.fail("no progress after %v without faults: %v\n  %s", timeout, err, w.illness())
		}
		if waited > nextAct && slices.ContainsFunc(w.worlds, (*World).applyRemedy) {
			nextAct, timeout = waited+operatorPause, min(timeout+operatorPause, 2*mirrorTimeout)
		}
		w.settle()
		w.pass(100 * time.Millisecond)
	}
}

// checkEach requires every replica to be in sync and to pass a check.
func (l *ledger) checkEach(check func(*node, *partition.Replica) error) error {
	for _, id := range l.t.newest.Replicas {
		n, err := l.w.node(id), errors.New("it is not in sync")
		if r := l.inSync(n); r != nil && n.serving() {
			err = check(n, r)
		}
		if err != nil {
			return fmt.Errorf("node %d: %s: %w", id, l.t.name, err)
		}
	}
	return nil
}

// checkBackgroundWork requires that moves end, damage is repaired, and compaction and retention pass an offset.
func (l *ledger) checkBackgroundWork(n *node, r *partition.Replica, offset int64) error {
	name, log := l.t.key(), r.Log()
	cleaned, _ := n.dirs.Cleaned(name)
	switch future, _ := n.dirs.FutureLog(name); {
	case future != nil:
		return errors.New("its move does not end")
	case l.compacted && max(cleaned, log.LogStart()) < offset:
		return fmt.Errorf("it is compacted up to offset %d, not %d", cleaned, offset)
	case l.retentionBytes > 0 && log.Size() > l.retentionBytes+2*int64(l.w.set.SegmentBytes):
		return fmt.Errorf("retention leaves %d bytes", log.Size())
	case l.retention > 0 && !l.w.mayWaitForClock() && log.LogStart() == 0 && offset > 0:
		return errors.New("retention deletes nothing")
	}
	return l.checkReadable(n, r, offset)
}

// controllerAwaitsWitness reports whether the active controller was elected again after a restart and has heard no other clock.
// It then deletes no tiered segment by time until it resigns, which is later than a run ends.
func (w *World) controllerAwaitsWitness() bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		return n.up && n.log.Leader().ID == n.id && n.guard.Verdict().State == clockguard.Unconfirmed
	})
}

// checkSettled requires a replica of an idle partition to serve all of the model.
func (l *ledger) checkSettled(n *node, r *partition.Replica) error {
	o := r.Log().Offsets()
	if o.LogEnd != l.end() || o.HighWatermark != l.end() || o.LastStable < l.lastStable() || o.LogStart < l.mustStart {
		return fmt.Errorf("it has %+v; the model starts at %d, is stable below %d and ends at %d", o, l.mustStart, l.lastStable(), l.end())
	}
	return l.checkReadable(n, r, l.end())
}

// checkReadable returns a replica's refusal to serve, and fails the run if it serves something wrong. A tiered one takes
// several calls, and must have been read up to end.
func (l *ledger) checkReadable(n *node, r *partition.Replica, end int64) error {
	if l.remote != nil {
		return l.checkReadInTiers(n, r, end)
	}
	l.w.touch(n)
	err := l.read(n, r, r.Log().LogStart(), partition.ReadCommitted)
	if err != nil && !errors.Is(err, errUnreadable) {
		l.w.fail("node %d: %s: %v", n.id, l.t.name, err)
	}
	return err
}
