package replication

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
)

// proposed is an ISR change on its way to the controller.
type proposed struct {
	replica  *partition.Replica
	proposal *isr.Proposal
}

// alterTimeout bounds one AlterPartition; an unanswered one is sent again, since
// it may have been committed.
const alterTimeout = 5 * time.Second

// dueSet is the set of replicas whose ISR may be due for a change.
type dueSet struct {
	mu   sync.Mutex
	set  map[*partition.Replica]struct{}
	all  bool
	wake chan struct{}
	// unsettled are the replicas whose ISR may change by time or by a broker's state. Sweeps visit no others.
	unsettled map[*partition.Replica]struct{}
	// wantsWaits asks the unsettled replicas for their overdue waits.
	wantsWaits bool
}

func (d *dueSet) addUnsettled(r *partition.Replica) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.unsettled == nil {
		d.unsettled = map[*partition.Replica]struct{}{}
	}
	d.unsettled[r] = struct{}{}
}

func (d *dueSet) isUnsettled(r *partition.Replica) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.unsettled[r]
	return ok
}

// add puts a replica on the list.
func (d *dueSet) add(r *partition.Replica) {
	d.mu.Lock()
	if d.set == nil {
		d.set = map[*partition.Replica]struct{}{}
	}
	d.set[r] = struct{}{}
	d.mu.Unlock()
	wake.Signal(d.wake)
}

// everyone puts all unsettled replicas on the list.
func (d *dueSet) everyone() {
	d.mu.Lock()
	d.all = true
	d.mu.Unlock()
	wake.Signal(d.wake)
}

func (d *dueSet) askForWaits() {
	d.mu.Lock()
	d.wantsWaits = true
	d.mu.Unlock()
	wake.Signal(d.wake)
}

// reportWaits does what askForWaits has asked for, if anything.
func (d *dueSet) reportWaits(clk clock.Clock) {
	var replicas []*partition.Replica
	d.mu.Lock()
	if d.wantsWaits {
		replicas = slices.Collect(maps.Keys(d.unsettled))
	}
	d.wantsWaits = false
	d.mu.Unlock()
	for _, r := range replicas {
		r.ReportOverdueWaits(clk.Now())
	}
}

// take empties the list. After a sweep (all) the caller must Relist each replica.
func (d *dueSet) take() (set map[*partition.Replica]struct{}, all bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	set, all = d.set, d.all
	d.set, d.all = nil, false
	if all && d.unsettled != nil {
		maps.Copy(d.unsettled, set)
		set, d.unsettled = d.unsettled, nil
	}
	return set, all
}

// isrChecks passes each request for an ISR check to the disk of the replica. A closed replica needs none.
type isrChecks struct{ m *Manager }

func (c isrChecks) add(r *partition.Replica) {
	if d := c.m.diskOf(r); d != nil {
		d.proposals.waiting.add(r)
	}
}

func (c isrChecks) addUnsettled(r *partition.Replica) {
	if d := c.m.diskOf(r); d != nil {
		d.proposals.waiting.addUnsettled(r)
	}
}

func (c isrChecks) isUnsettled(r *partition.Replica) bool {
	return slices.ContainsFunc(c.m.disks, func(d *disk) bool { return d.proposals.waiting.isUnsettled(r) })
}

func (c isrChecks) everyone() {
	for _, d := range c.m.disks {
		d.proposals.waiting.everyone()
	}
}

// run sends the ISR changes that are due until ctx ends: expansions as
// soon as a follower has come far enough, shrinks when one lags for too long, and
// the end of a recovery after an unclean election.
func (s *proposals) run(ctx context.Context) {
	for {
		s.waiting.reportWaits(s.o.Clock)
		if list := s.next(); len(list) > 0 {
			s.alter(ctx, list)
		}
		pause := s.at().Sub(s.o.Clock.Now())
		if len(s.open) > 0 {
			pause = retryAlter
		}
		if !clock.WaitAtMost(ctx, s.o.Clock, s.waiting.wake, pause) {
			return
		}
	}
}

// proposals sends the ISR changes of one disk's leaders. Each disk has its own, because a change waits for the
// replica's appends. Other goroutines use only the field waiting.
type proposals struct {
	m       *Manager
	o       *Options
	waiting dueSet

	open  []proposed // sent, outcome not known
	sweep time.Time  // when all unsettled replicas are looked at again
	// refused are replicas whose proposal was turned down; they propose nothing
	// before again, or each fetch of a follower would bring another attempt.
	refused map[*partition.Replica]struct{}
	again   time.Time
	joins   int // ISRs that only grew with the current response
}

// next lists the changes to send now: those whose outcome is not known, and new ones.
func (s *proposals) next() []proposed {
	now := s.o.Clock.Now()
	if !now.Before(s.sweep) {
		s.waiting.everyone()
		s.sweep = now.Add(s.o.MaxLag / 2)
	}
	if len(s.refused) > 0 && !now.Before(s.again) {
		for r := range s.refused {
			s.waiting.add(r)
		}
		s.refused = nil
	}
	s.open = slices.DeleteFunc(s.open, func(p proposed) bool { return !p.replica.InFlight(p.proposal) }) // the image was faster
	s.open = append(s.open, s.due()...)
	return s.open
}

// at is when next has something to do, if nothing happens before.
func (s *proposals) at() time.Time {
	if len(s.refused) > 0 && s.again.Before(s.sweep) {
		return s.again
	}
	return s.sweep
}

// refuse notes that the proposal of a replica was turned down.
func (s *proposals) refuse(r *partition.Replica, now time.Time) {
	if s.refused == nil {
		s.refused = map[*partition.Replica]struct{}{}
	}
	s.refused[r] = struct{}{}
	s.again = now.Add(refusedPause)
}

const (
	// retryAlter is the pause before an AlterPartition without an answer is sent again.
	retryAlter = 50 * time.Millisecond
	// refusedPause is how long a replica keeps quiet whose proposal was turned down.
	refusedPause = 200 * time.Millisecond
	// maxJoinLines bounds the lines at level INFO for one response. A broker that returns joins thousands of ISRs.
	maxJoinLines = 100
)

// due collects those of the replicas that are due.
func (s *proposals) due() (out []proposed) {
	set, all := s.waiting.take()
	ask := func(r *partition.Replica) {
		if _, wait := s.refused[r]; wait || r.Settled() {
			return
		}
		if p := r.Propose(s.o.Clock.Now(), s.o.MaxLag, s.brokersOf(r)); p != nil {
			out = append(out, proposed{r, p})
		}
	}
	if all {
		s.m.racks.reportRacks()
	}
	for r := range set {
		if ask(r); all {
			r.Relist()
		}
	}
	slices.SortFunc(out, func(a, b proposed) int { return compareNames(a.replica, b.replica) })
	return out
}

// brokersOf returns the brokers' state for r's partition, by the image that was applied last.
func (s *proposals) brokersOf(r *partition.Replica) isr.Brokers {
	img := s.m.image.Load()
	p := img.Partition(image.PartitionID{Topic: r.TopicID(), Partition: r.ID()})
	return func(id int32) (isr.Broker, bool) {
		b, ok := img.Broker(id)
		if !ok {
			return isr.Broker{}, false
		}
		out := isr.Broker{Epoch: b.Epoch, Fenced: b.Fenced, ShuttingDown: b.InControlledShutdown}
		out.Offline = p != nil && p.Directory(id) == uuid.DirLost
		if s.o.Contact != nil {
			out.Contact = s.o.Contact(id)
		}
		return out, true
	}
}

func (b *workBatch) isSilent(broker int32) bool {
	return b.o.Contact != nil && b.o.Contact(broker) == isr.Silent
}

// alter sends the open proposals. Without an answer they stay open.
func (s *proposals) alter(ctx context.Context, list []proposed) {
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, alterTimeout)
	defer cancel()
	if r, err := s.o.Controller.Do(ctx, s.alterRequest(list)); err == nil {
		s.altered(list, r.(*kmsg.AlterPartitionResponse))
	}
}

// altered takes the outcome of the open proposals; those stay open that the
// controller has not decided about.
func (s *proposals) altered(list []proposed, res *kmsg.AlterPartitionResponse) {
	if res.ErrorCode != 0 { // this broker's registration is older than the controller's image, or the controller than this broker's
		s.o.Logger.Warn("the controller refused an ISR change; retrying",
			"partitions", len(list), "err", kerr.ErrorForCode(res.ErrorCode))
		return
	}
	s.open = nil
	rows := map[image.PartitionID]*kmsg.AlterPartitionResponseTopicPartition{}
	for i := range res.Topics {
		t := &res.Topics[i]
		for j := range t.Partitions {
			rows[image.PartitionID{Topic: uuid.UUID(t.TopidID), Partition: t.Partitions[j].Partition}] = &t.Partitions[j]
		}
	}
	s.joins = 0
	for _, p := range list {
		row := rows[image.PartitionID{Topic: p.replica.TopicID(), Partition: p.replica.ID()}]
		if row == nil || !s.settle(p, row) {
			s.open = append(s.open, p)
		}
	}
	if more := s.joins - maxJoinLines; more > 0 {
		s.o.Logger.Info("followers have joined more ISRs; level DEBUG lists them", "partitions", more)
	}
}

// settle gives a replica the outcome of its proposal; false when there is none yet.
// Only a member that may not be in the ISR proves that the proposal was not and will not be committed. Any other refusal may
// answer a second copy of a proposal whose first was committed: until the image
// tells, its members count.
func (s *proposals) settle(p proposed, row *kmsg.AlterPartitionResponseTopicPartition) (settled bool) {
	if row.ErrorCode != 0 {
		s.m.stats.Refused.Add(1)
		s.o.Logger.Info("ISR change refused", "partition", p.replica.String(), "err", kerr.ErrorForCode(row.ErrorCode))
	}
	switch row.ErrorCode {
	case 0:
		s.tell(p, row)
		p.replica.Committed(p.proposal, isr.Assignment{
			ISR: row.ISR, LeaderEpoch: row.LeaderEpoch, PartitionEpoch: row.PartitionEpoch, Recovering: row.LeaderRecoveryState == 1,
		}, s.o.Clock.Now())
	case kerr.IneligibleReplica.Code, kerr.OperationNotAttempted.Code:
		p.replica.Refused(p.proposal)
		s.refuse(p.replica, s.o.Clock.Now())
	case kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code, kerr.FencedLeaderEpoch.Code, kerr.InvalidUpdateVersion.Code,
		kerr.InvalidRequest.Code, kerr.NewLeaderElected.Code:
	default:
		return false
	}
	return true
}

// tell counts a change of an ISR and says why it came about. Without a change it was the report of a leader that was elected
// uncleanly.
func (s *proposals) tell(p proposed, row *kmsg.AlterPartitionResponseTopicPartition) {
	if len(p.proposal.Changes) == 0 {
		s.o.Logger.Debug("leader has recovered from an unclean leader election",
			"partition", p.replica.String(), "leader_epoch", row.LeaderEpoch)
		return
	}
	level := slog.LevelInfo
	if slices.ContainsFunc(p.proposal.Changes, func(c isr.Change) bool { return c.Joins }) {
		s.m.stats.Expands.Add(1)
	}
	if slices.ContainsFunc(p.proposal.Changes, func(c isr.Change) bool { return !c.Joins }) {
		s.m.stats.Shrinks.Add(1)
	} else if s.joins++; s.joins > maxJoinLines {
		level = slog.LevelDebug
	}
	if !s.o.Logger.Enabled(context.Background(), level) {
		return
	}
	var why []string
	for _, c := range p.proposal.Changes {
		if c.Joins {
			why = append(why, fmt.Sprintf("%d has caught up at %d", c.ID, c.LogEnd))
		} else if c.Drained {
			why = append(why, fmt.Sprintf("%d is drained", c.ID))
		} else if c.Silent {
			why = append(why, fmt.Sprintf("%d has stopped fetching", c.ID))
		} else if c.LogEnd < 0 {
			why = append(why, fmt.Sprintf("%d has not fetched from this leader, for %s", c.ID, c.Lacking.Round(time.Millisecond)))
		} else {
			why = append(why, fmt.Sprintf("%d is at offset %d and has lagged for %s", c.ID, c.LogEnd, c.Lacking.Round(time.Millisecond)))
		}
	}
	s.o.Logger.Log(context.Background(), level, "ISR changed",
		"partition", p.replica.String(), "isr", row.ISR, "because", strings.Join(why, "; "), "log_end", p.replica.Log().LogEnd())
}

func (s *proposals) alterRequest(list []proposed) *kmsg.AlterPartitionRequest {
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version = req.MaxVersion()
	req.BrokerID, req.BrokerEpoch = s.o.NodeID, s.o.Epoch()
	var rows wire.ByTopic[kmsg.AlterPartitionRequestTopic]
	for _, p := range list {
		t := rows.Of(p.replica.TopicID(), kmsg.NewAlterPartitionRequestTopic)
		t.TopicID = p.replica.TopicID()
		rp := kmsg.NewAlterPartitionRequestTopicPartition()
		rp.Partition, rp.LeaderEpoch, rp.PartitionEpoch = p.replica.ID(), p.proposal.LeaderEpoch, p.proposal.PartitionEpoch
		for _, member := range p.proposal.ISR {
			e := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			e.BrokerID, e.BrokerEpoch = member.ID, member.Epoch
			rp.NewEpochISR = append(rp.NewEpochISR, e)
		}
		t.Partitions = append(t.Partitions, rp)
	}
	req.Topics = rows.Topics
	return req
}

// inISRAt reports whether the image has this replica in the ISR during a leader epoch.
func (m *Manager) inISRAt(r *partition.Replica, leaderEpoch int32) bool {
	p := m.image.Load().Partition(replicaKey(r))
	return p != nil && p.LeaderEpoch == leaderEpoch && slices.Contains(p.ISR, m.o.NodeID)
}
