package sim

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/replication/partition"
)

// disturbStore lets the store fail for one node or for all.
func (w *World) disturbStore(n *node) {
	f := oneOf(w.random(), storeSlow, storeRefuses, storeHangs, storeForgets, storeDelays, storeMixed, storeMixed)
	w.bucket.disturb(oneOf(w.random(), n, n, nil), f, w.between(30, 900))
}

// tieredLedgers returns the ledgers of the tiered topics that exist.
func (w *World) tieredLedgers() []*ledger {
	return slices.DeleteFunc(slices.Clone(w.ledgers), func(l *ledger) bool { return l.remote == nil })
}

// askController sends a request once, and ignores the outcome.
func (w *World) askController(req kmsg.Request) {
	if n := w.newest(); n != nil && n.q.Leader().ID != kraft.None {
		w.ask(laneKey{-1, n.q.Leader().ID, "admin"}, func(dst *node, reply func(any)) { dst.serveController(req, reply) }, func(any, error) {})
	}
}

// switchTiering asks for other settings of the topic.
func (l *ledger) switchTiering(mode tierMode) {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: l.t.topic}
	for _, c := range l.w.set.tierConfigs(mode) {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c[0], Value: &c[1]})
	}
	l.w.logger.Info("- switching", "topic", l.t.topic, "tiering", mode)
	l.w.count.TierSwitches++
	l.w.askController(&kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}})
}

// requireMode returns an error, and asks again, until the topic's committed settings are those of a mode.
func (l *ledger) requireMode(mode tierMode) error {
	values := l.w.check.meta.image.Configs(image.ResourceTopic, l.t.topic)
	if !slices.ContainsFunc(l.w.set.tierConfigs(mode), func(c [2]string) bool { return values[c[0]] != c[1] }) {
		return nil
	}
	l.switchTiering(mode)
	return fmt.Errorf("%s has the settings %v; tiering is to be %s", l.t.topic, values, mode)
}

// retire ends the promises about a topic and asks for its deletion.
func (l *ledger) retire() {
	w := l.w
	w.logger.Info("- deleting the topic", "topic", l.t.topic)
	w.count.TopicDeletions++
	l.retired, w.retired = true, append(w.retired, l)
	w.ledgers = slices.DeleteFunc(slices.Clone(w.ledgers), func(o *ledger) bool { return o == l })
	w.check.parts = slices.DeleteFunc(w.check.parts, func(t *truth) bool { return t == l.t })
	delete(w.check.byID, l.t.id)
	l.requestDeletion()
}

// requestDeletion repeats its request until the topic is gone.
func (l *ledger) requestDeletion() {
	if w := l.w; w.check.meta.image.Partition(l.t.id) != nil {
		w.askController(&kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: l.t.id.Topic}}})
		w.after(requestMs*time.Millisecond, l.requestDeletion)
	}
}

// eachTiered returns the errors of a check of every tiered topic.
func (w *World) eachTiered(check func(*ledger) error) (err error) {
	for _, l := range w.tieredLedgers() {
		err = errors.Join(err, check(l))
	}
	return err
}

// resumeTiering ends the faults of the store and turns tiering on again.
func (w *World) resumeTiering() {
	clear(w.bucket.faults)
	w.awaitProgress(w.requireLocalRetention)
}

var limitedLocalSize = allowance{name: "clock in doubt: limited the local size", perSeed: 0.02, perMirrorSeed: 0.04}

// requireLocalRetention turns tiering on. While clocks are in doubt nothing goes by age, so the operator then limits the size.
func (w *World) requireLocalRetention() error {
	if t := &w.set.Tier; t.LocalBytes == 0 && (w.badClock != nil || w.controllerAwaitsWitness()) {
		t.LocalBytes = 1
		w.countAct(limitedLocalSize, "all tiered topics")
	}
	return w.eachTiered(func(l *ledger) error { return l.requireMode(tieringOn) })
}

// exerciseTiers requires, under load, what the random faults reach only in some runs.
func (w *World) exerciseTiers() {
	l := w.tieredLedgers()[0]
	readRemote := func() error {
		n := w.node(max(l.t.newest.Leader, 1))
		if r := l.inSync(n); r != nil && w.count.RemoteReads == 0 {
			l.readTiers(n, r, r.Log().LogStart(), r.Log().LogStart()+1, partition.ReadCommitted, func(error) {})
		}
		if c := w.count; c.Uploads == 0 || c.LocalDeletions == 0 || c.RemoteReads == 0 {
			return fmt.Errorf("the run has %d uploads, %d local deletions and %d remote reads", c.Uploads, c.LocalDeletions, c.RemoteReads)
		}
		return nil
	}
	w.awaitProgress(func() error { return errors.Join(w.requireLocalRetention(), readRemote()) })
	if w.count.RemoteStarts == 0 && w.set.Nodes > 1 {
		w.awaitProgress(func() error { return errors.Join(w.requireLocalRetention(), l.forceRemoteStart()) })
	}
	if w.set.Tier.Outage != storeWorks {
		w.endureOutage(l)
	}
}

// forceRemoteStart removes the log of a follower whenever the cluster is well, until one has started from the remote tier.
// The other replicas have been read by then, so earlier damage no longer counts against the fault budget.
func (l *ledger) forceRemoteStart() error {
	w, p := l.w, l.t.newest
	if w.count.RemoteStarts > 0 {
		return nil
	}
	if leader := w.node(max(p.Leader, 1)).logOf(l.t); w.fullISRs() && leader != nil && leader.LocalStart() > leader.LogStart() {
		if n := w.node(oneOf(w.random(), p.Replicas...)); n.id != p.Leader {
			n.halt(false, time.Millisecond)
			for _, v := range n.volumes {
				w.must(n.disk.RemoveAll(path.Join(v.path, l.t.name)))
			}
		}
	}
	return errors.New("no replica starts from the remote tier")
}

// endureOutage requires writes before and after the death of a leader while the store serves nobody.
func (w *World) endureOutage(l *ledger) {
	const records = 20
	grow := func(complaint string) bool {
		end := l.end() + records
		return w.await(func() bool { return l.end() >= end }, complaint+" while the store is down")
	}
	if w.awaitFullISRs(); w.err != nil {
		return
	}
	w.bucket.disturb(nil, w.set.Tier.Outage, 2*recoveryTimeout)
	if !grow("nothing is written") {
		return
	}
	if leader := l.t.newest.Leader; leader > 0 && w.node(leader).up {
		w.node(leader).halt(false, w.between(0, 2*sessionMs))
	}
	if grow("no new leader takes writes") {
		w.count.Outages++
	}
	clear(w.bucket.faults)
}

// checkTiered requires of a replica in an idle cluster that its leader has uploaded all closed segments, and that it
// keeps little on its disk.
func (l *ledger) checkTiered(_ *node, r *partition.Replica) error {
	log, set := r.Log(), l.w.set
	// A mirror that has stopped may keep a transaction open, and only decided segments are uploaded.
	decided, undecidedBytes := log.Local().ActiveBase(), int64(0)
	for _, s := range slices.Backward(log.Local().Segments()) {
		if l.isMirror() && decided > l.lastStable() && s.BaseOffset() < decided {
			decided, undecidedBytes = s.BaseOffset(), undecidedBytes+s.Size()
		}
	}
	if copied := l.copiedFrom(log.LogStart()); r.Status().Leading && copied < decided {
		return fmt.Errorf("it is uploaded below offset %d; its decided segments end at %d", copied, decided)
	}
	// A follower's segments need not end where the leader's do, so it may keep one more.
	// A mirror may fill its first segment before the operator has set their size.
	slack := 3 * int64(set.SegmentBytes)
	if l.mirror != nil {
		slack = max(slack, 2*int64(set.SegmentBytes)+log.Local().Segments()[0].Size())
	}
	if log.Size() > set.Tier.LocalBytes+slack+undecidedBytes {
		return fmt.Errorf("it keeps %d bytes locally, from offset %d on", log.Size(), log.LocalStart())
	}
	for _, c := range l.w.copies.all {
		if l.mirror != nil && c.l == l && c.StartOffset <= log.LogStart() && log.LogStart() <= c.EndOffset {
			slack = max(slack, 2*int64(set.SegmentBytes)+c.Size)
		}
	}
	if size := l.bytesInTiers(log, log.LogStart(), log.LogEnd()); l.retentionBytes > 0 && size > l.retentionBytes+slack {
		return fmt.Errorf("retention leaves %d bytes in both tiers", size)
	}
	return nil
}

// checkTidy requires that expired and failed copies are deleted.
func (l *ledger) checkTidy() error {
	leader := l.w.node(max(l.t.newest.Leader, 1)).logOf(l.t)
	if leader == nil {
		return fmt.Errorf("%s has no leader", l.t.name)
	}
	return l.w.copies.checkGone(func(c *remoteCopy) bool {
		// A failed copy stays until others hold its records, and one of a discarded history until it expires.
		failed := c.State == tier.CopyStarted && !l.t.wild && c.EndOffset < leader.Local().ActiveBase()
		return c.l == l && (c.EndOffset < leader.LogStart() || c.State == tier.DeleteStarted || failed)
	})
}

// finishTiers requires the tiers of an idle cluster to settle, and then lets the first topic's remote data go.
func (w *World) finishTiers() {
	w.awaitProgress(func() error {
		settled := w.eachTiered(func(l *ledger) error { return errors.Join(l.checkEach(l.checkTiered), l.checkTidy()) })
		return errors.Join(w.requireLocalRetention(), settled)
	})
	if w.err != nil || w.set.Ending == "" {
		return
	}
	l := w.tieredLedgers()[0]
	shared := w.set.Ending == endTopic && w.oneIn(2)
	if shared {
		l.retireBesideAnotherCluster()
	}
	w.bucket.disturb(nil, storeMixed, w.between(0, 500))
	switch {
	case shared:
	case w.set.Ending == endTopic:
		l.retire()
	default:
		w.awaitProgress(func() error { return l.requireMode(tieringOff) })
	}
	w.awaitProgress(func() error { return w.copies.checkGone(func(c *remoteCopy) bool { return c.l == l }) })
	w.awaitProgress(w.checkAllSettled)
}

// retireBesideAnotherCluster deletes the topic while another cluster renews a lease on it, and requires its objects to stay.
// That cluster then dies, and leaves its lease to expire.
func (l *ledger) retireBesideAnotherCluster() {
	w := l.w
	renewFor := func(d time.Duration) {
		for ; d > 0; d -= leaseTerm / 3 {
			lease := archive.Lease{Cluster: "other", Topics: []uuid.UUID{l.t.id.Topic}, Renewed: w.clock.Now()}
			w.must(w.copies.archive.PutLease(context.Background(), lease))
			w.pass(leaseTerm / 3)
		}
	}
	w.count.Events.add("tiering: other clusters on the bucket")
	renewFor(leaseTerm / 2) // brokers cache the leases
	used := slices.DeleteFunc(w.bucket.keys(), func(key string) bool {
		c := w.copies.ownerOf(key)
		return c.l != l || c.State != tier.CopyFinished
	})
	l.retire()
	renewFor(5 * leaseTerm / 2)
	for _, key := range used {
		if _, kept := w.bucket.objects[key]; !kept {
			w.fail("%s is deleted, although another cluster uses it", key)
		}
	}
}
