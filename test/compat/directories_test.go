package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/testnode"
)

func TestReleasedDirectoriesOpenWhole(t *testing.T) {
	if *generate {
		binary := releaseBinary(t)
		for _, f := range fixtures {
			f.generate(t, binary)
		}
	}
	for _, f := range fixtures {
		t.Run(f.name, func(t *testing.T) {
			n := f.restore(t, testnode.Binary(t))
			adoptHints(t, n)
			f.openAndContinue(t, n)
		})
		if f.killed {
			t.Run(f.name+"-rebooted", func(t *testing.T) { f.openAndContinue(t, f.restore(t, testnode.Binary(t))) })
		}
	}
}

func (f fixture) openAndContinue(t *testing.T, n *testnode.Node) {
	n.Start(t)
	s := connect(t, n)
	s.expectState(readLines(t, f.name+".txt"))

	s.resumeGroups()
	s.resumeProducer()
	s.commitOpenTransaction()
	s.produce(s.client, "compacted", "s2-replaced", []byte("v"))
	s.produce(s.client, "compacted", "roll-2", filler(segmentFiller))
	s.awaitKeys("compacted", "b", "c", "a", "s2-kept", "roll-1", "s2-replaced", "roll-2")

	// The directories now hold files of both versions.
	upgraded := s.state()
	n.Restart(t)
	connect(t, n).expectState(upgraded)
	for line := range strings.Lines(n.LogText(t)) {
		if strings.Contains(line, "ERROR") {
			t.Errorf("the node logged: %s", line)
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

func (s *session) commitOpenTransaction() {
	t, ctx := s.t, s.t.Context()
	open, err := s.admin.DescribeTransactions(ctx, "open")
	check(t, err)
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = "open", open["open"].ProducerID, open["open"].ProducerEpoch, true
	res, err := req.RequestWith(ctx, s.client)
	check(t, err)
	check(t, kerr.ErrorForCode(res.ErrorCode))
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
