package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/storage/journal"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

func TestReleasedDirectoriesOpenWhole(t *testing.T) {
	if *generate {
		t.Run("generate", func(t *testing.T) {
			binary := released.Binary(t)
			for _, f := range lastRelease().fixtures() {
				t.Run(f.name(), func(t *testing.T) { f.generate(t, binary) })
			}
		})
	}
	t.Parallel() // only now, because the other tests need the fixtures
	for _, r := range releases {
		for _, f := range r.fixtures() {
			t.Run(r.commit+"/"+f.name(), func(t *testing.T) {
				if !f.killed || f.layout != dynamicVoter {
					r.skipVariantOfOldRelease(t)
				}
				t.Parallel()
				c := f.restore(t, testnode.Binary(t))
				c.adoptHints(t)
				c.openAndContinue(t, !f.killed || r.hasFormat9()) // earlier releases did not sync their records
			})
			// After a reboot, a separate controller waits for the end of the broker's session.
			if f.killed && (f.layout != zooKeeperEra || testnode.Full()) {
				t.Run(r.commit+"/"+f.name()+"-rebooted", func(t *testing.T) {
					r.skipVariantOfOldRelease(t)
					t.Parallel()
					f.restore(t, testnode.Binary(t)).openAndContinue(t, r.hasFormat9())
				})
			}
		}
	}
}

// openAndContinue starts the cluster and goes on with its work. trusted says whether the directories prove that no record was lost.
func (c *cluster) openAndContinue(t *testing.T, trusted bool) {
	stored := c.folders(t)
	s := c.start(t)
	s.expectState(c.readLines(t, c.name()+".txt"))
	c.expectRegistration(t, trusted)

	s.resumeGroups()
	s.resumeProducer()
	s.commitOpenTransaction()
	s.produce(s.client, "compacted", "s2-replaced", []byte("v"))
	s.produce(s.client, "compacted", "roll-2", filler(segmentFiller))
	s.awaitKeys("compacted", "b", "c", "a", "s2-kept", "roll-1", "s2-replaced", "roll-2")
	if c.extended() {
		s.expectAccess()
		s.resumeShareGroup()
		s.resumeStreamsGroup()
	}

	// The directories now hold files of both versions.
	upgraded := s.state()
	c.stop(t)
	c.start(t).expectState(upgraded)
	c.expectRegistration(t, true)
	for _, folder := range c.folders(t) {
		if !slices.Contains(stored, folder) {
			t.Errorf("something was set aside in %s", folder)
		}
	}
	for _, n := range c.nodes {
		expectNoDamage(t, n.LogText(t))
	}
}

func (c *cluster) folders(t *testing.T) (folders []string) {
	for _, dir := range c.dirs() {
		entries, err := os.ReadDir(dir)
		check(t, err)
		for _, entry := range entries {
			if entry.IsDir() && entry.Name() != journal.GuardFolder {
				folders = append(folders, filepath.Join(dir, entry.Name()))
			}
		}
	}
	return folders
}

// expectRegistration checks whether the controller trusted the broker's logs. Each partition has one replica, so the election
// is unclean exactly if it did not.
func (c *cluster) expectRegistration(t *testing.T, trusted bool) {
	t.Helper()
	_, metrics := get(t, c.controller.Prop("weir.metrics.listener")+"/metrics")
	m := uncleanElections.FindStringSubmatch(metrics)
	if m == nil {
		t.Fatalf("no %s in:\n%s", uncleanElections, metrics)
	}
	if got := m[1] == "0"; got != trusted {
		t.Errorf("registered as clean or intact: %t, want %t (%s)", got, trusted, m[0])
	}
}

var (
	uncleanElections = regexp.MustCompile(`(?m)^kafka_controller_controllerstats_uncleanleaderelections_total (\S+)$`)
	// Other warnings can come from a busy machine.
	damageWarning = regexp.MustCompile(`level=WARN .*(logger=storage|` +
		`(?i:damage|corrupt|lost (record|segment|its)|missing|aside|stray|truncat|diverg|unreadable|cannot be read|registers as))`)
)

func expectNoDamage(t *testing.T, log string) {
	t.Helper()
	for line := range strings.Lines(log) {
		if strings.Contains(line, `level=WARN msg="waiting for a leader of the metadata quorum"`) {
			continue // a busy machine causes it, and only its advice speaks of a lost disk
		}
		if strings.Contains(line, "ERROR") || damageWarning.MatchString(line) {
			t.Errorf("a node logged: %s", line)
		}
	}
}

func (s *session) expectState(want []string) {
	s.t.Helper()
	if diff := cmp.Diff(want, s.state()); diff != "" {
		s.t.Fatalf("the state changed across the restart (-before +after):\n%s", diff)
	}
}

// resumeGroups checks that the members of both protocols continue without a rebalance.
func (s *session) resumeGroups() {
	t, ctx := s.t, s.t.Context()
	classic, err := s.admin.DescribeGroups(ctx, "classic")
	check(t, err)
	heartbeat := kmsg.NewPtrHeartbeatRequest()
	heartbeat.Group, heartbeat.MemberID, heartbeat.Generation = "classic", classic["classic"].Members[0].MemberID, 1
	classicRes, err := heartbeat.RequestWith(ctx, s.client)
	check(t, err)
	check(t, kerr.ErrorForCode(classicRes.ErrorCode))

	consumer, err := s.admin.DescribeConsumerGroups(ctx, "consumer")
	check(t, err)
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = "consumer", "member", consumer["consumer"].Epoch
	res, err := req.RequestWith(ctx, s.client)
	check(t, err)
	if res.ErrorCode != 0 || res.MemberEpoch != req.MemberEpoch {
		t.Errorf("heartbeat in epoch %d: %+v", req.MemberEpoch, res)
	}
}

// resumeProducer retries the batch that the release acknowledged, then sends the next one.
func (s *session) resumeProducer() {
	id := s.read("idempotent", 0, readCommitted)[0].ProducerID
	for sequence := range int32(2) {
		if offset := s.produceBatch("idempotent", idempotentBatch(id, sequence)); offset != int64(sequence) {
			s.t.Errorf("sequence %d got offset %d: the producer's state was lost", sequence, offset)
		}
	}
	fresh, _, err := s.client.ProducerID(s.t.Context())
	check(s.t, err)
	if fresh <= id {
		s.t.Errorf("new producer id %d, although the release had allocated %d", fresh, id)
	}
}

func (s *session) requestCommit() error {
	t, ctx := s.t, s.t.Context()
	open, err := s.admin.DescribeTransactions(ctx, "open")
	check(t, err)
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = "open", open["open"].ProducerID, open["open"].ProducerEpoch, true
	res, err := req.RequestWith(ctx, s.client)
	check(t, err)
	return kerr.ErrorForCode(res.ErrorCode)
}

func (s *session) commitOpenTransaction() {
	t, ctx := s.t, s.t.Context()
	check(t, s.requestCommit())
	s.awaitKeys("transactions", "committed", "open")
	testnode.Until(t, testnode.Patience, "the transaction completes and commits its offset", func() error {
		offsets, err := s.admin.FetchOffsets(ctx, "empty")
		check(t, err)
		described, err := s.admin.DescribeTransactions(ctx, "open")
		check(t, err)
		if at, state := offsets["events"][0].At, described["open"].State; at != pendingOffset || state != "CompleteCommit" {
			return fmt.Errorf("offset %d, state %s", at, state)
		}
		return nil
	})
}
