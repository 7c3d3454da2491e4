package powercut

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

const transactionLog = "__transaction_state"

// Longer than the lost tails, so that a stale position is in range again.
var newValues = []string{"new 1", "new 2", "new 3", "new 4", "new 5"}

// expectEverywhere runs verify now, under Apache Kafka, under Weir again, and under the last release.
func (r *rig) expectEverywhere(verify func()) {
	verify()
	r.runAs(testnode.Apache, "")
	verify()
	for _, binary := range []string{testnode.Binary(r), released.Binary(r.T)} {
		r.runAs(testnode.Ours, binary)
		verify()
	}
}

func TestGroupsAheadOfTopics(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	topics := []string{"with-epoch", "without-epoch", "idle", "reset"}
	r.create(nil, topics...)
	for _, topic := range topics {
		r.write(topic, "old")
	}
	r.writeBack()
	for _, topic := range topics {
		r.write(topic, "lost 1", "lost 2", "lost 3")
		if topic == "with-epoch" {
			r.consumeInGroup(topic, "old", "lost 1", "lost 2", "lost 3")
		} else {
			r.setOffset(topic, 4)
		}
	}
	r.cutPower(topics...)
	for _, topic := range topics {
		r.write(topic, newValues...)
	}
	r.consumeInGroup("with-epoch", newValues...)
	r.consumeInGroup("without-epoch", newValues...)

	r.cutPower("__consumer_offsets") // takes the lowered offsets
	r.setOffset("reset", 4)
	r.consumeInGroup("with-epoch", newValues...)
	r.expectEverywhere(func() {
		r.expectOffset("idle", 1)
		r.expectOffset("reset", 4)
		r.expectOffset("with-epoch", 6)
	})
}

func TestShareGroupAheadOfTopic(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	r.create(nil, "jobs")
	if out := testnode.Weir(t, "", "configs", "--bootstrap-server", r.cluster.Nodes[0].Addr, "--alter",
		"--entity-type", "groups", "--entity-name", "jobs", "--add-config", "share.auto.offset.reset=earliest"); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	r.write("jobs", "old")
	r.consumeInShareGroup("jobs", "old")
	r.writeBack()
	r.write("jobs", "lost 1", "lost 2", "lost 3")
	r.consumeInShareGroup("jobs", "lost 1", "lost 2", "lost 3")
	r.cutPower("jobs")
	r.write("jobs", newValues...)
	r.consumeInShareGroup("jobs", newValues...)
}

func TestLostMarkers(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	topics := []string{"aborted", "abandoned", "committed"}
	r.create(nil, topics...)
	var producers []producer
	for _, topic := range topics {
		p := r.newProducer(topic)
		r.check(p.begin("old"))
		producers = append(producers, p)
	}
	r.writeBack()
	for _, p := range producers {
		p.end(p.id == "committed")
	}
	r.cutPower(topics...)
	r.newProducer("aborted").commit("new")
	r.write("abandoned", "new")
	r.write("committed", "new")
	r.expectEverywhere(func() {
		r.expectCommitted("aborted", "new")
		r.expectCommitted("abandoned", "new")
		r.expectCommitted("committed", "old", "new")
	})
}

func TestCoordinatorBehindTopics(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			r := newRig(t, nodes)
			r.start()
			r.create(map[string]*string{"flush.messages": new("1")}, "flushed")
			r.create(nil, "restarted", "running")
			running := r.newProducer("running")
			producers := []producer{r.newProducer("flushed"), r.newProducer("restarted"), running}
			for _, p := range producers {
				r.check(p.begin("1"))
			}
			r.writeBack()
			for _, p := range producers {
				p.end(kgo.TryCommit)
				p.commit("2", "3")
				r.check(p.begin("open"))
			}
			r.cutPower(transactionLog)
			r.newProducer("flushed").commit("new")
			r.newProducer("restarted").commit("new")
			if err := running.client.EndTransaction(r.newContext(), kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
				t.Fatalf("the commit of a forgotten transaction returned %v", err)
			}
			r.newProducer("running").commit("new")
			for _, p := range producers {
				r.expectCommitted(p.id, "1", "2", "3", "new")
			}
		})
	}
}

func TestWeirHealsStuckTransactionsOfKafka(t *testing.T) {
	r := newRig(t, 1)
	r.runAs(testnode.Apache, "")
	r.create(nil, "dead", "behind", "hanging")
	dead, behind, hanging := r.newProducer("dead"), r.newProducer("behind"), r.newProducer("hanging")
	old := slices.Repeat([]string{"old"}, 20) // each raises the epoch
	r.check(dead.begin("old"))
	behind.commit("old")
	hanging.commit("old")
	r.writeBack()
	dead.end(kgo.TryCommit)
	dead.commit(old[1:]...)
	r.check(dead.begin("open"))
	behind.commit(old[1:]...)
	r.check(hanging.begin("open"))
	r.cutPower(transactionLog)

	// A producer would retry this request forever.
	r.awaitState("dead", "Ongoing")
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = new("dead"), int32(transactionTimeout.Milliseconds())
	_, err := req.RequestWith(r.newContext(), r.connect())
	r.check(err)
	if err := r.newProducer("behind").begin("refused"); !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Fatalf("a write with a stale epoch returned %v", err)
	}
	r.write("hanging", "new")
	stable, err := r.admin.ListCommittedOffsets(r.newContext(), "hanging")
	r.check(err)
	if got := stable["hanging"][0]; got.Offset != 2 {
		t.Fatalf("no transaction hangs at offset 2: %+v", got)
	}
	r.awaitState("dead", "PrepareAbort")

	r.runAs(testnode.Ours, testnode.Binary(t))
	r.newProducer("dead").commit("new")
	r.newProducer("behind").commit("new")
	r.awaitState("hanging", "Ongoing") // its producer may still commit, so only a restart or the timeout ends it
	r.newProducer("hanging").commit("restarted")
	r.expectEverywhere(func() {
		r.expectCommitted("dead", append(old, "new")...)
		r.expectCommitted("behind", append(old, "new")...)
		r.expectCommitted("hanging", "old", "new", "restarted")
	})
}
