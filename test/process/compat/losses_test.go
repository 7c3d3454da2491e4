package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
)

const firstSegment = "00000000000000000000.log"

// writeLoss leaves a partition that lost a record which a group had read. A new record has taken its offset.
func (r release) writeLoss(t *testing.T, binary string) {
	c := fixture{release: r, layout: lostTail, killed: true}.newCluster(t, binary)
	s := c.start(t)
	s.createTopic("events", 1, map[string]*string{"flush.messages": new("1000")}) // turns the syncs of 0.9 off
	s.produce(s.client, "events", "kept", []byte("v"))
	segment := c.findFirstSegment(t, "events-0")
	flushed, err := os.ReadFile(segment)
	check(t, err)
	s.produce(s.client, "events", "lost", []byte("v"))
	check(t, s.admin.CommitAllOffsets(t.Context(), "reader", eventsOffset(2)))

	c.kill(t)
	check(t, os.WriteFile(segment, flushed, 0o644))
	c.save(t)
	c = c.restore(t, binary) // as after a reboot

	s = c.start(t)
	s.offsetState("reader") // waits until the offset is lowered
	s.produce(s.client, "events", "new", []byte("v"))
	c.kill(t)
	c.save(t)
}

// addLoss starts the node as after another power cut. The controller stores all of a partition's losses in one record,
// so the new record shows whether it has loaded the release's.
func (r release) addLoss(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: lostTail, killed: true}.restore(t, binary)
	s := c.start(t)
	s.awaitKeys("events", "kept", "new")
	f := slices.Concat(s.topicState(), s.offsetState("reader"))
	topicID := uuid.UUID(s.topic("events").ID)
	c.stop(t)

	// A fixture's segment is closed once it is a week old.
	segments, err := filepath.Glob(filepath.Join(c.broker.Dir, "*", "__cluster_metadata-0", "*.log"))
	check(t, err)
	log, err := os.ReadFile(slices.Max(segments))
	check(t, err)
	// The length of a config's value stands between its key and that value.
	twoLosses := regexp.MustCompile(`(?s)weir\.loss\.` + topicID.String() + `\.0.(\d+):(\d+)[\d:-]*,\d+:`)
	m := twoLosses.FindSubmatch(log)
	if m == nil {
		t.Fatal("no metadata record adds a loss to the release's")
	}
	f.addf("loss events-0 epoch=%s time=%s", m[1], m[2])
	return f
}

func (c *cluster) findFirstSegment(t *testing.T, partition string) string {
	paths, err := filepath.Glob(filepath.Join(c.broker.Dir, "*", partition, firstSegment))
	if err != nil || len(paths) != 1 {
		t.Fatalf("first segments of %s: %v, %v", partition, paths, err)
	}
	return paths[0]
}
