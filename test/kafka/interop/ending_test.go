package interop

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// whileEnding is what Apache Kafka answers about a transaction that is committed and whose markers are not all written. The
// producer was told its next epoch already. "now" is that epoch, "before" the one that it has ended with.
const whileEnding = `
EndTxn commit, before: CONCURRENT_TRANSACTIONS
EndTxn abort, before: CONCURRENT_TRANSACTIONS
AddPartitionsToTxn, before: CONCURRENT_TRANSACTIONS
AddPartitionsToTxn to verify, before: PRODUCER_FENCED
InitProducerId, before: CONCURRENT_TRANSACTIONS
EndTxn commit, now: CONCURRENT_TRANSACTIONS
EndTxn abort, now: CONCURRENT_TRANSACTIONS
AddPartitionsToTxn, now: CONCURRENT_TRANSACTIONS
AddPartitionsToTxn to verify, now: CONCURRENT_TRANSACTIONS
InitProducerId, now: CONCURRENT_TRANSACTIONS
EndTxn commit, one earlier: CONCURRENT_TRANSACTIONS
EndTxn abort, one earlier: CONCURRENT_TRANSACTIONS
AddPartitionsToTxn, one earlier: CONCURRENT_TRANSACTIONS
AddPartitionsToTxn to verify, one earlier: PRODUCER_FENCED
InitProducerId, one earlier: CONCURRENT_TRANSACTIONS
EndTxn commit, another producer id: CONCURRENT_TRANSACTIONS
EndTxn abort, another producer id: CONCURRENT_TRANSACTIONS
AddPartitionsToTxn, another producer id: CONCURRENT_TRANSACTIONS
AddPartitionsToTxn to verify, another producer id: INVALID_PRODUCER_ID_MAPPING
InitProducerId, another producer id: CONCURRENT_TRANSACTIONS
InitProducerId of a new one: CONCURRENT_TRANSACTIONS
`

// TestEndingTransaction holds a transaction between its end and its completion, by a partition whose only broker is gone, and
// asks for more. Clients come again after CONCURRENT_TRANSACTIONS, and give up after PRODUCER_FENCED.
func TestEndingTransaction(t *testing.T) {
	systems := []testnode.System{testnode.Ours}
	if testnode.Full() {
		systems = append(systems, testnode.Apache)
	}
	for _, system := range systems {
		t.Run(string(system), func(t *testing.T) {
			if system == testnode.Apache {
				testnode.Oracle(t)
			}
			if got := askWhileEnding(t, system); got != strings.TrimSpace(whileEnding) {
				t.Errorf("it answers\n%s", got)
			}
		})
	}
}

func askWhileEnding(t *testing.T, system testnode.System) string {
	t.Helper()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{System: system}, {System: system, Roles: testnode.BrokerOnly}}})
	coordinator, other := c.Nodes[0], c.Nodes[1]
	coordinator.Start(t)
	client, id := coordinator.Client(t), "ending"
	init := kmsg.NewPtrInitProducerIDRequest()
	init.TransactionalID, init.TransactionTimeoutMillis, init.ProducerID, init.ProducerEpoch = &id, 600_000, -1, -1
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorType, find.CoordinatorKeys = 1, []string{id}
	ask(t, coordinator, client, find, func(r *kmsg.FindCoordinatorResponse) int16 { return r.Coordinators[0].ErrorCode })
	ask(t, coordinator, client, init, func(r *kmsg.InitProducerIDResponse) int16 { return r.ErrorCode })
	is := ask(t, coordinator, client, init, func(r *kmsg.InitProducerIDResponse) int16 { return r.ErrorCode })

	other.Start(t) // after the coordinator's topic was created, which is on the first node alone
	create := kmsg.NewPtrCreateTopicsRequest()
	create.TimeoutMillis = 20_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "held", -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 0, Replicas: []int32{other.ID}}}
	create.Topics = append(create.Topics, topic)
	ask(t, coordinator, client, create, func(r *kmsg.CreateTopicsResponse) int16 { return r.Topics[0].ErrorCode })
	testnode.Until(t, testnode.Patience, "a leader", func() error {
		topics, err := kadm.NewClient(client).ListTopics(t.Context(), "held")
		if err == nil && (len(topics["held"].Partitions) == 0 || topics["held"].Partitions[0].Leader < 0) {
			err = fmt.Errorf("none")
		}
		return err
	})
	ask(t, coordinator, client, adding(is, 0), added)
	other.Kill(t)
	end := ask(t, coordinator, client, ending(is, 0, true), func(r *kmsg.EndTxnResponse) int16 { return r.ErrorCode })
	if end.ErrorCode != 0 || end.ProducerEpoch != is.ProducerEpoch+1 {
		t.Fatalf("the end: %v, epoch %d after %d", kerr.ErrorForCode(end.ErrorCode), end.ProducerEpoch, is.ProducerEpoch)
	}
	return strings.Join(whatIsAnswered(t, coordinator, client, is, init), "\n")
}

// adding makes a partition part of the transaction, in an epoch that is by so much later.
func adding(is *kmsg.InitProducerIDResponse, by int16) *kmsg.AddPartitionsToTxnRequest {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	one := kmsg.NewAddPartitionsToTxnRequestTransaction()
	one.TransactionalID, one.ProducerID, one.ProducerEpoch = "ending", is.ProducerID, is.ProducerEpoch+by
	one.Topics = []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "held", Partitions: []int32{0}}}
	req.Transactions = append(req.Transactions, one)
	return req
}

func added(r *kmsg.AddPartitionsToTxnResponse) int16 {
	if r.ErrorCode != 0 {
		return r.ErrorCode
	}
	return r.Transactions[0].Topics[0].Partitions[0].ErrorCode
}

func ending(is *kmsg.InitProducerIDResponse, by int16, commit bool) *kmsg.EndTxnRequest {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = "ending", is.ProducerID, is.ProducerEpoch+by, commit
	return req
}

// whatIsAnswered asks once for everything.
func whatIsAnswered(t *testing.T, n *testnode.Node, client *kgo.Client, is *kmsg.InitProducerIDResponse, init *kmsg.InitProducerIDRequest) (out []string) {
	t.Helper()
	note := func(what string, code int16) {
		answer := "no error"
		if err, ok := kerr.ErrorForCode(code).(*kerr.Error); ok {
			answer = err.Message
		}
		out = append(out, what+": "+answer)
	}
	send := func(req kmsg.Request) kmsg.Response {
		t.Helper()
		res, err := client.Broker(int(n.ID)).Request(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		return res
	}
	another := *is
	another.ProducerID += 1000
	epochs := []struct {
		name string
		is   *kmsg.InitProducerIDResponse
		by   int16
	}{{"before", is, 0}, {"now", is, 1}, {"one earlier", is, -1}, {"another producer id", &another, 1}}
	for _, e := range epochs {
		for _, commit := range []bool{true, false} {
			what := map[bool]string{true: "commit", false: "abort"}[commit]
			note("EndTxn "+what+", "+e.name, send(ending(e.is, e.by, commit)).(*kmsg.EndTxnResponse).ErrorCode)
		}
		note("AddPartitionsToTxn, "+e.name, added(send(adding(e.is, e.by)).(*kmsg.AddPartitionsToTxnResponse)))
		verify := adding(e.is, e.by)
		verify.Transactions[0].VerifyOnly = true
		note("AddPartitionsToTxn to verify, "+e.name, added(send(verify).(*kmsg.AddPartitionsToTxnResponse)))
		again := *init
		again.ProducerID, again.ProducerEpoch = e.is.ProducerID, e.is.ProducerEpoch+e.by
		note("InitProducerId, "+e.name, send(&again).(*kmsg.InitProducerIDResponse).ErrorCode)
	}
	note("InitProducerId of a new one", send(init).(*kmsg.InitProducerIDResponse).ErrorCode)
	return out
}
