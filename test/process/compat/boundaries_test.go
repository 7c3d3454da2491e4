package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

const boundaryPrefix = ".weir-boundary-"

var boundedTopics = []string{"intact", "contradicted"}

// writeBoundaries leaves topics with four segments of one record, two from each of two leader epochs.
func (r release) writeBoundaries(t *testing.T, binary string) {
	c := fixture{release: r, layout: bounded}.newCluster(t, binary)
	for run := range 2 {
		s := c.start(t)
		for _, topic := range boundedTopics {
			if run == 0 {
				s.createTopic(topic, 1, map[string]*string{"internal.segment.bytes": new(segmentBytes)})
			}
			for i := range 2 {
				s.produce(s.client, topic, fmt.Sprint(2*run+i), filler(segmentFiller))
			}
		}
		c.stop(t)
	}
	c.save(t)
}

// checkBoundaries shows that the release's files count: they expose another history, and go with their segments.
func (r release) checkBoundaries(t *testing.T, binary string) (f facts) {
	c := fixture{release: r, layout: bounded}.restore(t, binary)
	c.broker.SetProp(t, "log.initial.task.delay.ms", "0")
	c.broker.SetProp(t, "log.retention.check.interval.ms", "50")
	stored := c.listBoundaries(t, "intact")
	if len(stored) != 3 {
		t.Fatalf("the fixture has the boundaries %q, want one for each segment but the first", stored)
	}
	var base, before, first int
	_, err := fmt.Sscanf(stored[1], "%d.%d.%d", &base, &before, &first)
	check(t, err)
	prefix := filepath.Join(filepath.Dir(c.findFirstSegment(t, "contradicted-0")), boundaryPrefix)
	check(t, os.Rename(prefix+stored[1], prefix+fmt.Sprintf("%d.%d.%d", base, first, first)))

	s := c.start(t)
	s.awaitKeys("intact", "0", "1", "2", "3")
	f.addf("intact: %s", c.listBoundaries(t, "intact"))
	log := c.broker.LogText(t)
	const found = "-0: more than expected"
	if !strings.Contains(log, "contradicted"+found) || strings.Contains(log, "intact"+found) {
		t.Error("the contradiction was not found, or not only in its topic")
	}

	deleted, err := s.admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "intact", At: 3}}.Offsets())
	check(t, err, deleted.Error())
	testnode.Until(t, testnode.Patience, "the old segments are deleted", func() error {
		segments, err := filepath.Glob(filepath.Join(c.broker.Dir, "*", "intact-0", "*.log"))
		if len(segments) != 1 {
			return fmt.Errorf("segments: %v", segments)
		}
		return err
	})
	c.stop(t)
	c.start(t).awaitKeys("intact", "3")
	if left := c.listBoundaries(t, "intact"); !slices.Equal(left, stored[2:]) {
		t.Errorf("after the deletion of the other segments, these boundaries are left: %q", left)
	}
	return f
}

// listBoundaries returns the sorted names of a topic's boundary files, without their prefix.
func (c *cluster) listBoundaries(t *testing.T, topic string) (names []string) {
	paths, err := filepath.Glob(filepath.Join(c.broker.Dir, "*", topic+"-0", boundaryPrefix+"*"))
	check(t, err)
	for _, path := range paths {
		names = append(names, strings.TrimPrefix(filepath.Base(path), boundaryPrefix))
	}
	return names
}
