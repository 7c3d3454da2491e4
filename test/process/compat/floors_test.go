package compat

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/test/harness/testnode"
)

// writeFloor leaves a protected topic whose floor keeps records for ever, and a topic that is exempt from its prefix.
func (r release) writeFloor(t *testing.T, binary string) {
	c := fixture{release: r, layout: floors}.newCluster(t, binary)
	s := c.start(t)
	for _, topic := range []string{"billing.kept", "billing.exempt"} {
		s.createTopic(topic, 1, nil)
		s.produce(s.client, topic, "old", []byte("v"))
	}
	s.runTool("topic protect --prefix billing.")
	s.runTool("topic unprotect billing.exempt --yes")
	s.runTool("cluster set --yes weir.topic.rule.min.retention.bytes=1000")
	c.awaitFloor(t)
	c.stop(t)
	c.save(t)
}

// enforceFloor starts the node with a default retention that deletes every record.
func (r release) enforceFloor(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: floors}.restore(t, binary)
	c.broker.SetProp(t, "log.retention.ms", "1")
	c.broker.SetProp(t, "log.initial.task.delay.ms", "0")
	c.broker.SetProp(t, "log.retention.check.interval.ms", "50")
	s := c.start(t)
	s.awaitEmpty("billing.exempt")
	s.produce(s.client, "billing.exempt", "new", []byte("v"))
	s.awaitEmpty("billing.exempt") // so the first round of retention has ended
	s.awaitKeys("billing.kept", "old")

	s.expectDeletion("billing.kept", kerr.PolicyViolation)
	s.expectDeletion("billing.exempt", nil)
	_, err := s.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"retention.bytes": new("999")}, "small")
	if !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("creating a topic below the rule for retention.bytes: %v", err)
	}
	return nil
}

func (s *session) awaitEmpty(topic string) {
	t, ctx := s.t, s.t.Context()
	testnode.Until(t, testnode.Patience, "retention empties "+topic, func() error {
		starts, err := s.admin.ListStartOffsets(ctx, topic)
		check(t, err, starts.Error())
		ends, err := s.admin.ListEndOffsets(ctx, topic)
		check(t, err, ends.Error())
		if starts[topic][0].Offset < ends[topic][0].Offset {
			return errors.New("it has records")
		}
		return nil
	})
}

func (c *cluster) awaitFloor(t *testing.T) {
	testnode.Until(t, testnode.Patience, "a retention floor", func() error {
		// A stored log that is over a week old continues in a new segment.
		folder := filepath.Dir(c.findFirstSegment(t, "__cluster_metadata-0"))
		segments, err := filepath.Glob(filepath.Join(folder, "*.log"))
		check(t, err)
		for _, segment := range segments {
			log, err := os.ReadFile(segment)
			if err != nil || bytes.Contains(log, []byte("weir.protection.floor.")) {
				return err
			}
		}
		return errors.New("the metadata log has none")
	})
}
