package console

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// beginTransaction leaves a transaction open on orders-0. Its record looks an hour old.
func (f *fixture) beginTransaction(id string) *kgo.Client {
	f.t.Helper()
	c := f.cluster.Client(f.t, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	f.check(c.BeginTransaction())
	f.check(c.ProduceSync(f.t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-time.Hour)}).FirstErr())
	return c
}

// hangTransaction writes a transactional record that no coordinator knows of, which needs partition verification to be off.
func (f *fixture) hangTransaction(partition int32) {
	f.t.Helper()
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = 1_000_000, 0, 0, true
	records := batch.NewBuilder(o)
	records.Append(time.Now().Add(-time.Hour).UnixMilli(), nil, []byte("lost"), nil)
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID = new("lost")
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: records.Build()}},
	}}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(req.Key(), 9) // later versions add the partition to the transaction
	c := f.cluster.Client(f.t, kgo.MaxVersions(versions))
	testnode.Until(f.t, testnode.Patience, "the record is written", func() error {
		topics, err := f.admin.ListTopics(f.t.Context(), "orders")
		f.check(err)
		resp, err := req.RequestWith(f.t.Context(), c.Broker(int(topics["orders"].Partitions[partition].Leader)))
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}

// waitStable waits until no transaction holds up the readers of a partition of orders.
func (f *fixture) waitStable(partition int32) {
	f.t.Helper()
	offset := func(list func(context.Context, ...string) (kadm.ListedOffsets, error)) int64 {
		offsets, err := list(f.t.Context(), "orders")
		f.check(err)
		return offsets["orders"][partition].Offset
	}
	testnode.Until(f.t, testnode.Patience, "the last stable offset reaches the end", func() error {
		if stable, end := offset(f.admin.ListCommittedOffsets), offset(f.admin.ListEndOffsets); stable != end || end < 2 {
			return fmt.Errorf("it is %d of %d", stable, end)
		}
		return nil
	})
}

func unverifiedTransactions() map[string]string {
	props := quickGroups()
	props["transaction.partition.verification.enable"] = "false"
	return props
}

func TestOpenAndHangingTransactions(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Props: unverifiedTransactions()})
	f.createTopic("orders", 3)
	producers := []*kgo.Client{f.beginTransaction(markupID), f.beginTransaction("--" + markup)}
	f.hangTransaction(1)
	f.hangTransaction(2)
	f.open("/transactions")
	f.waitRow(markupID, "Ongoing", "orders-0")
	f.waitRow("orders-2", "1000000")
	if n := f.count("#hanging tbody tr"); n != 2 {
		t.Errorf("%d hanging transactions, want 2", n)
	}
	f.screenshot("transactions")

	f.clickOn("#open tbody button") // the oldest
	f.waitText("The producer is fenced")
	f.screenshot("transaction-abort")
	f.confirm(markupID)
	f.waitText("The transaction was aborted")
	f.click("Continue")
	f.until("one open transaction", `() => document.querySelectorAll("#open tbody tr").length === 1`)
	f.clickOn("#open tbody button")
	f.pasteCommand()
	f.waitStable(0)
	for _, c := range producers {
		if c.EndTransaction(t.Context(), kgo.TryCommit) == nil {
			t.Error("a fenced producer has committed")
		}
	}

	f.open("/transactions")
	f.clickOn(`#hanging form[action*="partition=1"] button`)
	f.screenshot("transaction-abort-hanging")
	f.confirm("orders-1")
	f.waitText("The hanging transaction was aborted")
	f.waitStable(1)
	f.open("/transactions")
	f.clickOn(`#hanging form[action*="partition=2"] button`)
	f.pasteCommand()
	f.waitStable(2)
}

// A user who may not describe a transactional id does not get its transaction from the coordinator, so it looks hanging.
func TestOperationsWithPartialRights(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Props: quickGroups(), Security: &testnode.Security{Users: []string{"alice"}}})
	f.createTopic("orders", 2)
	f.commitOrders("billing", 0)
	producer := f.beginTransaction("hidden")
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs),
		kadm.NewACLs().Groups("*").Operations(kadm.OpDescribe),
		kadm.NewACLs().Clusters().Operations(kadm.OpAlter, kadm.OpDescribeConfigs),
	} {
		_, err := f.admin.CreateACLs(t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:alice").AllowHosts("*"))
		f.check(err)
	}
	f.open("/transactions")
	f.signIn("alice")
	f.waitText("No open transactions")
	f.clickOn("#hanging tbody button")
	f.waitText("Not authorized", "all transactional ids")
	f.check(producer.EndTransaction(t.Context(), kgo.TryCommit))

	f.openGroup("billing")
	f.waitText("Lag")
	f.waitNoText("Reset offsets")
	f.waitNoText("Delete")
	f.open("/groups/reset?id=billing")
	f.click("Preview")
	f.confirm("billing")
	f.waitText("Not authorized", "READ on group billing")
}
