package share

import (
	"weir/internal/coordinator/sharestate"
	"weir/internal/metadata/image"
)

// sumStateLosses returns a number that rises with each loss in the share coordinators' topic.
func sumStateLosses(img *image.Image) (sum int64) {
	if t, ok := img.Topic(sharestate.Topic); ok && img.HasLosses() {
		for p := range t.Partitions() {
			sum += int64(img.Losses(image.PartitionID{Topic: t.ID, Partition: p}).Last().Epoch)
		}
	}
	return sum
}

// verifyState asks whether the initialized partitions still have share state after a loss. Members could never read one without.
func (s *Step) verifyState() {
	losses := sumStateLosses(s.Image)
	if losses == s.Soft.verifiedLosses || s.Soft.change != nil || s.Now.Before(s.Soft.retryAt) {
		return
	}
	c := &Change{losses: losses}
	for topic, ps := range s.Group.ledger.initialized.sorted() {
		for _, p := range ps {
			c.Verify = append(c.Verify, sharestate.Key{Group: s.Group.ID, Topic: topic, Partition: p})
		}
	}
	s.begin(c, s.Group.ledger)
}

// finishVerification marks the partitions without state in l, so that the next heartbeat initializes them again.
func (s *Step) finishVerification(c *Change, l *ledger) {
	if c.Failure() == nil {
		s.Soft.verifiedLosses = max(s.Soft.verifiedLosses, c.losses)
	}
	lost := Partitions{}
	for i, k := range c.Verify {
		if r := c.Results[i]; r.Err == nil && r.StateEpoch == 0 && r.StartOffset == sharestate.Unset && l.initialized.has(k.Topic, k.Partition) {
			lost[k.Topic] = append(lost[k.Topic], k.Partition)
		}
	}
	for topic, ps := range lost.sorted() {
		s.note("the state of %d partitions of %s was lost, and starts again by share.auto.offset.reset", len(ps), l.names[topic])
		l.initialized.remove(topic, ps)
		l.initializing.add(topic, ps)
	}
}
