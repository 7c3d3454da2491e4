package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// journaledKey is the key of records that the release has acknowledged without a sync of their segments.
const journaledKey = "in-the-journal"

// writeJournals leaves the same node twice. The first was killed, so its segments and its journal both hold the last
// records. The second lost power, so only its journal does. Those records include offsets, the end of a transaction,
// and all of a new topic.
func (r release) writeJournals(t *testing.T, binary string) {
	c := fixture{release: r, layout: staticVoter}.restore(t, binary)
	c.layout, c.killed = journaled, true
	s := c.start(t)
	syncedSizes := c.measureSegments(t)
	s.createTopic("new", 1, nil)
	for _, topic := range []string{"idempotent", "new", "new"} {
		s.produce(s.client, topic, journaledKey, []byte("v"))
	}
	s.commitOpenTransaction()
	check(t, s.admin.CommitAllOffsets(t.Context(), "reader", eventsOffset(5)))
	acknowledged := s.journaledState()
	c.kill(t)
	c.save(t)

	for path := range c.measureSegments(t) {
		check(t, os.Truncate(path, syncedSizes[path]))
	}
	c.layout = powerCut
	c.save(t)
	r.writeLines(t, "acknowledged.txt", acknowledged)
}

func (r release) openKilledJournal(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: journaled, killed: true}.restore(t, binary)
	if !c.holdsJournaledKey(t, "*/*.log") {
		t.Fatal("the fixture's segments lack the last records")
	}
	c.adoptHints(t)
	c.expectAcknowledged(t)
	return nil
}

func (r release) openJournalAfterPowerCut(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: powerCut, killed: true}.restore(t, binary)
	if c.holdsJournaledKey(t, "*/*.log") {
		t.Fatal("the fixture's segments have lost nothing")
	}
	c.expectAcknowledged(t)
	return nil
}

// expectAcknowledged checks that the node serves all that the release had acknowledged. It does so again after a clean
// stop, which leaves no journal.
func (c *cluster) expectAcknowledged(t *testing.T) {
	const journalFiles = ".weir-journal*"
	if !c.holdsJournaledKey(t, journalFiles) {
		t.Fatal("the fixture's journal lacks the last records")
	}
	for range 2 {
		s := c.start(t)
		c.expectFacts(t, "acknowledged.txt", s.journaledState())
		c.expectRegistration(t, true)
		c.stop(t)
	}
	if c.holdsJournaledKey(t, journalFiles) {
		t.Error("the journal has outlasted a clean stop")
	}
	expectNoDamage(t, c.broker.LogText(t))
}

func (s *session) journaledState() facts {
	return slices.Concat(s.topicState(), s.offsetState("empty", "reader"), s.transactionState())
}

// measureSegments returns the size of each segment but those of the metadata log, which has no journal.
func (c *cluster) measureSegments(t *testing.T) map[string]int64 {
	sizes := map[string]int64{}
	for _, path := range c.listFiles(t, "*/*.log") {
		info, err := os.Stat(path)
		check(t, err)
		if filepath.Base(filepath.Dir(path)) != "__cluster_metadata-0" {
			sizes[path] = info.Size()
		}
	}
	return sizes
}

func (c *cluster) holdsJournaledKey(t *testing.T, pattern string) bool {
	return slices.ContainsFunc(c.listFiles(t, pattern), func(path string) bool {
		data, err := os.ReadFile(path)
		check(t, err)
		return bytes.Contains(data, []byte(journaledKey))
	})
}

// listFiles returns what matches a pattern in any of the broker's log directories.
func (c *cluster) listFiles(t *testing.T, pattern string) (paths []string) {
	for _, dir := range c.broker.LogDirs {
		matches, err := filepath.Glob(filepath.Join(dir, pattern))
		check(t, err)
		paths = append(paths, matches...)
	}
	return paths
}
