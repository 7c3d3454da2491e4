package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// offsetKey is one committed offset: of a group and a partition of the input.
type offsetKey struct {
	group     string
	partition int32
}

// offsets checks the committed offsets that clients fetch: they do not go back, and do not hide records written after a loss.
type offsets struct {
	w       *World
	floors  map[offsetKey][]floor
	commits map[offsetKey][]*offsetCommit
}

// floor is an offset that a coordinator has acknowledged or returned. A replaced coordinator may return what was true
// before, as in Kafka, so a floor binds only those of the same or a later leader epoch.
type floor struct {
	offset       int64
	epoch        int32
	read, at     moment // when the input was read, and when the request was sent
	asked, since time.Time
}

// offsetCommit is an offset that has reached a coordinator, whatever came of it.
type offsetCommit struct {
	offset  int64
	handled time.Time // zero until the request has ended
	at      moment    // the newest committed metadata at that time
	epoch   int32     // of the input's leader when it arrived
	wallMs  int64     // by the coordinator's clock

	knownLoss int32 // the epoch of the input's last loss of which the coordinator knew
}

func (o *offsets) input(k offsetKey) *truth { return o.w.check.byID[o.w.inputs[k.partition].id] }

// noteCommits records the offsets that a request commits. The caller calls done when the request has ended.
func (o *offsets) noteCommits(n *node, req kmsg.Request) (done func()) {
	var noted []*offsetCommit
	note := func(k offsetKey, offset int64) {
		c := &offsetCommit{offset: offset, epoch: o.input(k).newest.LeaderEpoch, wallMs: n.wall.Now().UnixMilli()}
		c.knownLoss = n.q.Images().Image().Losses(o.input(k).id).Last().Epoch
		noted, o.commits[k] = append(noted, c), append(o.commits[k], c)
	}
	switch q := req.(type) {
	case *kmsg.OffsetCommitRequest:
		for _, p := range q.Topics[0].Partitions {
			note(offsetKey{q.Group, p.Partition}, p.Offset)
		}
	case *kmsg.TxnOffsetCommitRequest:
		for _, p := range q.Topics[0].Partitions {
			note(offsetKey{q.Group, p.Partition}, p.Offset)
		}
	}
	return func() {
		for _, c := range noted {
			c.handled, c.at = o.w.clock.Now(), moment(o.w.check.meta.next-1)
		}
	}
}

func (o *offsets) addFloor(k offsetKey, f floor) {
	if t := o.input(k); t.everLost() {
		f.offset = min(f.offset, t.end())
	}
	f.since = o.w.clock.Now()
	o.floors[k] = append(o.floors[k], f)
}

func (o *offsets) checkFetched(k offsetKey, got floor) {
	for _, f := range o.floors[k] {
		if f.epoch <= got.epoch && f.since.Before(got.asked) && got.offset < f.offset && !o.mayGoBack(k, f, got.offset) {
			if o.isDatedBehind(k, f.offset) {
				o.w.endChecks(commitBehind)
			}
			o.w.fail("group %s, partition %d of the input: the committed offset went back from %d, in epoch %d of the coordinator, to %d in %d",
				k.group, k.partition, f.offset, f.epoch, got.offset, got.epoch)
		}
	}
	t := o.input(k)
	covers := func(c *offsetCommit) bool { return c.covers(t, got.offset) }
	if got.offset > t.deleted && !t.lostSince(got.at) && !slices.ContainsFunc(o.commits[k], covers) {
		if o.isDatedAhead(k, got.offset) {
			o.w.endChecks(commitAhead)
		}
		o.w.fail("group %s: the committed offset %d hides records of %s that it has not read; losses: %+v", k.group, got.offset, t.name, t.losses)
	}
	// The start of a partition that was empty may be only in its coordinator's memory.
	isCommitted := slices.ContainsFunc(o.commits[k], func(c *offsetCommit) bool { return c.offset == got.offset })
	if got.offset > t.deleted || isCommitted {
		o.addFloor(k, got)
	}
}

// mayGoBack reports whether a loss explains an offset below a floor.
func (o *offsets) mayGoBack(k offsetKey, f floor, offset int64) bool {
	w, t := o.w, o.input(k)
	if w.check.byID[w.offsets].lostSince(f.at) || k.group == workers && w.check.byID[w.states].lostSince(f.at) {
		return true
	}
	repeats := func(c *offsetCommit) bool { // a client that has gone back after a loss
		return offset >= t.lower(c.offset, f.read) && (c.handled.IsZero() || c.handled.After(f.asked))
	}
	return offset >= t.lower(f.offset, f.read) || w.check.lostSince(0) && slices.ContainsFunc(o.commits[k], repeats)
}

// covers reports whether the commit justifies an offset: nothing below it was written after a loss that followed the commit.
// A bare offset that arrives after a loss is taken at its word, since no broker can tell when its records were read.
func (c *offsetCommit) covers(t *truth, offset int64) bool {
	i := slices.IndexFunc(t.losses, func(l loss) bool { return l.at > c.at })
	if offset > c.offset || c.handled.IsZero() || i < 0 {
		return offset <= c.offset
	}
	return offset <= t.losses[len(t.losses)-1].end &&
		!slices.ContainsFunc(t.committed, func(e entry) bool { return e.base < offset && e.epoch >= t.losses[i].epoch })
}
