package share

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/sharestate"
)

// firstBackoff follows the first failed initialization. It doubles up to Config.InitializeRetry.
const firstBackoff = 500 * time.Millisecond

// ErrBusy refuses a request that has to wait for the group's current Change. Clients retry on its code.
var ErrBusy = &Error{Kind: kerr.CoordinatorLoadInProgress, Text: "The share state of the group is being changed."}

// Change is a request to the share coordinator. Either Initialize or Delete is used.
type Change struct {
	Initialize []sharestate.Init
	Delete     []sharestate.Key
	// Results has one entry for each of them. The driver sets it.
	Results []sharestate.Result

	exclusive   bool        // an operator's change: no member may join meanwhile
	deleted     []uuid.UUID // the topics of Delete, and those that no longer exist
	deleteGroup bool
	losses      int64 // of the share state, if this change restores it
}

// IsByOperator reports whether the Change resets or deletes offsets.
func (c *Change) IsByOperator() bool { return c.exclusive }

// Failure returns the first result with an error, or nil.
func (c *Change) Failure() *Error {
	for _, r := range c.Results {
		if r.Err != nil {
			return &Error{Kind: r.Err, Text: r.Message}
		}
	}
	return nil
}

// attempted reports whether an earlier request for any of the partitions may still reach the share coordinator. The
// next one then needs a higher epoch, which fences that request.
func (l *ledger) attempted(partitions Partitions) bool {
	for topic := range partitions {
		if l.initializing[topic] != nil {
			return true
		}
	}
	return false
}

func (s *Step) begin(c *Change, l *ledger) {
	s.writeLedger(l)
	s.Change, s.Soft.change = c, c
}

// beginInitialization creates share state whose start offsets the partition leaders choose, except in the partitions
// that were absent when the group subscribed.
func (s *Step) beginInitialization(missing Partitions) {
	c := &Change{}
	for topic, ps := range missing.sorted() {
		for _, p := range ps {
			in := s.initAt(topic, p, sharestate.Unset)
			if s.StartsAtZero != nil && s.StartsAtZero(topic, p) {
				in.StartOffset = 0
			}
			c.Initialize = append(c.Initialize, in)
		}
	}
	s.begin(c, s.ledgerInitializing(missing))
}

// InitializeAdded begins to give the added partitions their state, in topics for which no heartbeat does that. It
// does nothing while the group is busy, so the caller repeats it.
func (s *Step) InitializeAdded() *Error {
	if s.Soft.change != nil || s.Now.Before(s.Soft.retryAt) {
		return nil
	}
	added := Partitions{}
	for topic := range s.Group.ledger.initialized {
		t, exists := s.Image.TopicByID(topic)
		if !exists {
			continue
		}
		for p := range int32(t.NumPartitions()) {
			if !s.Group.HasState(topic, p) && s.StartsAtZero(topic, p) {
				added[topic] = append(added[topic], p)
			}
		}
	}
	if len(added) == 0 {
		return nil
	}
	if s.Group.ledger.attempted(added) {
		s.raiseEpoch(s.Group.metadataHash)
	}
	s.beginInitialization(added)
	return nil
}

func (s *Step) initAt(topic uuid.UUID, partition int32, offset int64) sharestate.Init {
	key := sharestate.Key{Group: s.Group.ID, Topic: topic, Partition: partition}
	return sharestate.Init{Key: key, StateEpoch: s.Group.Epoch, StartOffset: offset}
}

// ledgerInitializing returns the ledger with partitions of existing topics added. Initialized ones stay so: whether or
// not they are reset, they have state.
func (s *Step) ledgerInitializing(partitions Partitions) *ledger {
	l := s.Group.ledger.clone()
	for id, ps := range partitions {
		t, _ := s.Image.TopicByID(id)
		l.names[id] = t.Name
		l.initializing.add(id, ps)
		l.initializing.remove(id, l.initialized[id])
		delete(l.deleting, id)
	}
	return l
}

// checkIdle refuses an operator's change unless the group has neither members nor a Change.
func (s *Step) checkIdle() *Error {
	switch {
	case s.Group.Size() > 0:
		return &Error{Kind: kerr.NonEmptyGroup, Text: kerr.NonEmptyGroup.Description}
	case s.Soft.change != nil:
		return ErrBusy
	}
	return nil
}

// AlterOffsets begins to set start offsets. Change.ReportAltered completes the response.
func (s *Step) AlterOffsets(q *kmsg.AlterShareGroupOffsetsRequest) (*kmsg.AlterShareGroupOffsetsResponse, *Error) {
	if err := s.checkIdle(); err != nil {
		return nil, err
	}
	res := &kmsg.AlterShareGroupOffsetsResponse{Version: q.Version}
	altered, offsets := Partitions{}, map[sharestate.Key]int64{} // of a repeated partition the last offset counts
	for _, asked := range q.Topics {
		row := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: asked.Topic}
		t, exists := s.Image.Topic(asked.Topic)
		if exists {
			row.TopicID = t.ID
		}
		for _, p := range asked.Partitions {
			out := kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition}
			if exists && p.Partition >= 0 && int(p.Partition) < t.NumPartitions() {
				altered[t.ID] = append(altered[t.ID], p.Partition)
				offsets[sharestate.Key{Topic: t.ID, Partition: p.Partition}] = p.StartOffset
			} else {
				out.ErrorCode, out.ErrorMessage = kerr.UnknownTopicOrPartition.Code, &kerr.UnknownTopicOrPartition.Description
			}
			row.Partitions = append(row.Partitions, out)
		}
		res.Topics = append(res.Topics, row)
	}
	if len(altered) == 0 {
		return res, nil
	}
	if s.Group.ledger.attempted(altered.normalize()) {
		s.raiseEpoch(s.Group.metadataHash)
	}
	c := &Change{exclusive: true}
	for topic, ps := range altered.sorted() {
		for _, p := range ps {
			c.Initialize = append(c.Initialize, s.initAt(topic, p, offsets[sharestate.Key{Topic: topic, Partition: p}]))
		}
	}
	s.begin(c, s.ledgerInitializing(altered))
	return res, nil
}

// ReportAltered adds the share coordinator's errors to the response of Step.AlterOffsets.
func (c *Change) ReportAltered(res *kmsg.AlterShareGroupOffsetsResponse) {
	failed := map[sharestate.Key]*sharestate.Result{}
	for i, in := range c.Initialize {
		if c.Results[i].Err != nil {
			failed[sharestate.Key{Topic: in.Key.Topic, Partition: in.Key.Partition}] = &c.Results[i]
		}
	}
	for _, t := range res.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if r := failed[sharestate.Key{Topic: t.TopicID, Partition: p.Partition}]; r != nil {
				p.ErrorCode, p.ErrorMessage = r.Err.Code, &r.Message
			}
		}
	}
}

// DeleteOffsets begins to delete the share state of topics. Change.ReportDeleted completes the response.
func (s *Step) DeleteOffsets(q *kmsg.DeleteShareGroupOffsetsRequest) (*kmsg.DeleteShareGroupOffsetsResponse, *Error) {
	if err := s.checkIdle(); err != nil {
		return nil, err
	}
	res := &kmsg.DeleteShareGroupOffsetsResponse{Version: q.Version}
	topics := map[uuid.UUID]bool{}
	for _, asked := range q.Topics {
		row := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: asked.Topic}
		switch t, exists := s.Image.Topic(asked.Topic); {
		case !exists:
			row.ErrorCode, row.ErrorMessage = kerr.UnknownTopicOrPartition.Code, &kerr.UnknownTopicOrPartition.Description
		case !s.Group.ledger.lists(t.ID):
			row.ErrorCode, row.ErrorMessage = kerr.UnknownTopicOrPartition.Code, new("There is no offset information to delete.")
		default:
			row.TopicID, topics[t.ID] = t.ID, true
		}
		res.Topics = append(res.Topics, row)
	}
	if len(topics) > 0 {
		s.beginDeletion(slices.SortedFunc(maps.Keys(topics), uuid.UUID.Compare))
	}
	return res, nil
}

// ReportDeleted adds the share coordinator's errors to the response of Step.DeleteOffsets.
func (c *Change) ReportDeleted(res *kmsg.DeleteShareGroupOffsetsResponse) {
	failed := c.failedDeletions()
	for i := range res.Topics {
		if t, r := &res.Topics[i], failed[res.Topics[i].TopicID]; r != nil {
			t.ErrorCode, t.ErrorMessage = r.Err.Code, &r.Message
		}
	}
}

func (c *Change) failedDeletions() map[uuid.UUID]*sharestate.Result {
	failed := map[uuid.UUID]*sharestate.Result{}
	for i, key := range c.Delete {
		if c.Results[i].Err != nil {
			failed[key.Topic] = &c.Results[i]
		}
	}
	return failed
}

// DeleteGroup begins to delete all share state of the group. Finish deletes the group if that succeeds.
func (s *Step) DeleteGroup() *Error {
	if err := s.checkIdle(); err != nil {
		return err
	}
	s.beginDeletion(slices.SortedFunc(maps.Keys(s.Group.ledger.names), uuid.UUID.Compare))
	s.Change.deleteGroup = true
	return nil
}

func (s *Step) beginDeletion(topics []uuid.UUID) {
	c, l := &Change{exclusive: true, deleted: topics}, s.Group.ledger.clone()
	if slices.ContainsFunc(topics, func(id uuid.UUID) bool { return l.initializing[id] != nil }) {
		s.raiseEpoch(s.Group.metadataHash) // the ledger is about to forget that attempt
	}
	for _, id := range topics {
		l.forget(id)
		l.deleting[id] = true
		// The share coordinator itself drops the state of a topic that no longer exists.
		if t, ok := s.Image.TopicByID(id); ok {
			for p := range int32(t.NumPartitions()) {
				c.Delete = append(c.Delete, sharestate.Key{Group: s.Group.ID, Topic: id, Partition: p})
			}
		}
	}
	s.begin(c, l)
}

// Abort ends a Change whose records were not committed, and which was therefore not carried out.
func (f *Soft) Abort(c *Change) {
	if f.change == c {
		f.change, f.checked = nil, inputs{}
	}
}

// Finish records the results of a Change. What has failed stays in the ledger, for the next heartbeat or request to repeat.
func (s *Step) Finish(c *Change) *Error {
	if s.Soft.change != c {
		return &Error{Kind: kerr.NotCoordinator} // the partition was loaded again meanwhile
	}
	s.Soft.change = nil
	failure := c.Failure()
	if failure == nil {
		s.Soft.backoff.Reset()
	} else {
		s.Soft.backoff.Next(firstBackoff, s.Config.InitializeRetry)
		s.note("the share coordinator did not change its state: %v", failure)
	}
	s.Soft.retryAt = s.Now.Add(s.Soft.backoff.Last())
	if c.deleteGroup && failure == nil {
		s.writeTombstones()
		return nil
	}
	l, done := s.Group.ledger.clone(), Partitions{}
	for i, in := range c.Initialize {
		if k := in.Key; c.Results[i].Err == nil && l.initializing.has(k.Topic, k.Partition) { // else its topic is gone, or it was reset
			done[k.Topic] = append(done[k.Topic], k.Partition)
		}
	}
	for topic, ps := range done {
		l.initializing.remove(topic, ps)
		l.initialized.add(topic, ps)
	}
	s.adoptState(c)
	failed := c.failedDeletions()
	for _, topic := range c.deleted {
		if failed[topic] == nil {
			l.forget(topic)
		}
	}
	s.writeLedger(l)
	return nil
}

// writeTombstones deletes a group without members, in the order that Kafka demands when it loads them.
func (s *Step) writeTombstones() {
	s.note("deleted")
	for id := range sorted.All(s.Group.targets) {
		s.write(KindTargetMember, id, nil)
	}
	for _, kind := range []Kind{KindTarget, KindLedger, KindGroup} {
		s.write(kind, "", nil)
	}
}

// ForgetTopics removes deleted topics from the ledger.
func (s *Step) ForgetTopics(topics []uuid.UUID) {
	if !slices.ContainsFunc(topics, s.Group.ledger.lists) {
		return
	}
	l := s.Group.ledger.clone()
	for _, id := range topics {
		l.forget(id)
	}
	s.writeLedger(l)
}
