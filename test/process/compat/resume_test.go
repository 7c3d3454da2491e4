package compat

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"weir/test/harness/testnode"
)

// resumedTopics have a resume point behind their transactions and their producer's batch.
var resumedTopics = []string{"transactions", "idempotent"}

// writeResumePoints leaves the static fixture with resume points, and with a record after each.
func (r release) writeResumePoints(t *testing.T, binary string) {
	c := fixture{release: r, layout: staticVoter}.restore(t, binary)
	c.layout, c.killed = resumable, true
	c.broker.SetProp(t, "log.flush.offset.checkpoint.interval.ms", "1000")
	s := c.start(t)
	for _, topic := range resumedTopics {
		for range 5 { // a point needs 4 MiB
			s.produce(s.client, topic, "large", filler(900_000))
		}
		folder := filepath.Dir(c.findFirstSegment(t, topic+"-0"))
		testnode.Until(t, testnode.Patience, "a resume point in "+topic, func() error {
			point, err := os.ReadFile(filepath.Join(folder, "00000000000000000000.snapshot.deleted"))
			if err == nil && len(point) == 0 {
				return errors.New("its file is empty")
			}
			return err
		})
		s.produce(s.client, topic, "after-the-point", []byte("v"))
	}
	c.kill(t)
	c.save(t)
}

// recoverFromResumePoints starts the node as after a power cut. Only the points hold the state of the producers.
func (r release) recoverFromResumePoints(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: resumable, killed: true}.restore(t, binary)
	s := c.start(t)
	f := slices.Concat(s.topicState(), s.transactionState())
	for _, topic := range resumedTopics {
		skipped := regexp.MustCompile("recovering a segment.*partition=" + topic + "-0 .*skipped=[1-9]")
		if !skipped.MatchString(c.broker.LogText(t)) {
			t.Errorf("the recovery of %s did not begin at its resume point", topic)
		}
	}
	id := s.read("idempotent", 0, readCommitted)[0].ProducerID
	if offset := s.produceBatch("idempotent", idempotentBatch(id, 0)); offset != 0 {
		t.Errorf("a retried batch was stored again, at offset %d", offset)
	}
	check(t, s.requestCommit())
	s.awaitKeys("transactions", "committed", "open", "large", "large", "large", "large", "large", "after-the-point")
	return f
}
