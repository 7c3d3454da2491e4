package compat

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
)

// writeTopicUses leaves a topic with a writer and a reader, and one that nobody has used.
func (r release) writeTopicUses(t *testing.T, binary string) {
	c := fixture{release: r, layout: watched}.newCluster(t, binary)
	s := c.start(t)
	s.createTopic("used", 1, nil)
	s.createTopic("unused", 1, nil)
	s.produce(s.newClient(kgo.ClientID("writer")), "used", "k", []byte("v"))
	reader := s.newClient(kgo.ClientID("reader"), kgo.ConsumeTopics("used"))
	check(t, reader.PollRecords(t.Context(), 1).Err())
	reader.Close()
	c.stop(t)
	c.save(t)
}

// continueWatching checks that the uses are known, and that the time of watching includes the release's run.
func (r release) continueWatching(t *testing.T, binary string) (f facts) {
	s := fixture{release: r, layout: watched}.restore(t, binary).start(t)
	c, err := client.Connect(client.Options{Bootstrap: s.node.Addr})
	check(t, err)
	defer c.Close()
	uses, err := load.ReadTopicUse(t.Context(), c, "used", "unused")
	check(t, err)
	for topic, use := range uses {
		for kind, activity := range map[string]traffic.Activity{"writes": use.Writes, "reads": use.Reads} {
			f.addf("%s: %s by %d clients", topic, kind, len(activity.Users))
			for _, u := range activity.Users {
				f.addf("%s: %s by %s of %s, last at %d", topic, kind, u.ID, u.User, u.Last.WallMs)
			}
		}
	}
	if used := uses["used"]; used.Writes.Last == nil || used.WatchedMs < used.Writes.Last.AgeMs {
		t.Errorf("the topic was not watched since its last write: %+v", used)
	}
	return f
}
