package api

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/storage/checkpoint"
)

func (r *securedRig) expect(what string, res any, want ...int16) {
	r.Helper()
	if got := errorCodes(res); !slices.Equal(got, want) {
		r.Errorf("%s: codes %v, want %v", what, got, want)
	}
}

func showsHiddenName(res kmsg.Response) bool {
	return bytes.Contains(res.AppendTo(nil), []byte(hiddenName))
}

func TestProduceWritesOnlyAllowedTopics(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Replicas = r.replicas
	r.grants.allow("alice", "WRITE TOPIC t")
	mixed := func(acks int16) *kmsg.ProduceRequest {
		req := produceRequest(acks, 0)
		req.Topics = slices.Insert(req.Topics, 0, kmsg.ProduceRequestTopic{Topic: hiddenName, Partitions: req.Topics[0].Partitions})
		return req
	}
	res := r.ask("alice", mixed(1)).(*kmsg.ProduceResponse)
	if len(res.Topics) != 2 || res.Topics[0].Partitions[0].ErrorCode != 0 || res.Topics[1].Partitions[0].ErrorCode != 29 {
		t.Errorf("%+v", res)
	}
	if _, closed := r.serve(r.node.BrokerTable(), "alice", mixed(0)).(wire.Fail); !closed {
		t.Error("a denial with acks=0 leaves the connection open")
	}
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.Transactional = 1, 0, true
	b := batch.NewBuilder(o)
	b.Append(1000, nil, nil, nil)
	req := produceRequest(1, 0)
	req.TransactionID, req.Topics[0].Partitions[0].Records = new("x"), b.Build()
	r.expect("another's transactional id", r.ask("alice", req), 53)
	if end := r.replica(0).Log().LogEnd(); end != 2 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestDeniedRowsJoinAProduceResponseThatWaits(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("alice", "WRITE TOPIC t")
	req := produceRequest(-1, 0)
	req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: hiddenName, Partitions: req.Topics[0].Partitions})
	res := r.node.BrokerTable().rules[kmsg.Produce].enforce(t.Context(), r.callAs("alice", req), req,
		executorFunc(func(context.Context, *Call, kmsg.Request) wire.Response {
			return wire.Pending{Finish: func() wire.Response { return reply(req.ResponseKind()) }}
		}))
	r.expect("after the commit", r.decoded(req, r.pending(res).Finish()), 29)
}

func TestAuthorizationAllocatesNothingForAllowedData(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Replicas = r.replicas
	r.grants.allow("alice", "WRITE TOPIC t", "READ TOPIC t")
	table := r.node.BrokerTable()
	produce := produceRequest(1, 7) // a partition that does not exist, so that every run costs the same
	for _, req := range []kmsg.Request{produce, fetchQuery{order: all(1)}.request()} {
		c := r.callAs("alice", req)
		run := func() { table.rules[req.Key()].enforce(t.Context(), c, req, table.handlers[req.Key()]) }
		with := testing.AllocsPerRun(50, run)
		c.authorizer = nil
		if without := testing.AllocsPerRun(50, run); with > without {
			t.Errorf("%s: %v allocations with an authorizer, %v without", wire.Name(req.Key()), with, without)
		}
	}
}

func TestFetchSessionsAndACLs(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Replicas = r.replicas
	r.grants.allow("alice", "READ TOPIC t")
	table := r.node.BrokerTable()
	fetch := func(user string, q fetchQuery) *wire.FetchResponse {
		q.inSession = true
		return r.serve(table, user, q.request()).(*wire.FetchResponse)
	}
	id := fetch("alice", fetchQuery{order: all(1)}).SessionID
	r.expect("another user in the session", fetch("bob", fetchQuery{session: id, epoch: 1}), kerr.FetchSessionIDNotFound.Code)
	fetch("bob", fetchQuery{session: id})
	r.expect("after another user tried to end it", fetch("alice", fetchQuery{session: id, epoch: 1}))

	r.grants.set = acl.Set{}
	r.change()
	r.expect("an idle partition without the ACL", fetch("alice", fetchQuery{session: id, epoch: 2}), 29)
	r.append(0)
	if p := rows(fetch("alice", fetchQuery{session: id, epoch: 3}))[0]; p.ErrorCode != 29 || p.Size() > 0 || p.HighWatermark != -1 {
		t.Errorf("new records without the ACL: %+v", p)
	}
	r.grants.allow("alice", "READ TOPIC t")
	if p := rows(fetch("alice", fetchQuery{session: id, epoch: 4}))[0]; p.ErrorCode != 0 || p.Size() == 0 {
		t.Errorf("with the ACL again: %+v", p)
	}
}

func TestFollowersNeedClusterAction(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Replicas = r.replicas
	r.grants.allow("alice", "ALL TOPIC t")
	r.grants.allow("broker", "CLUSTER_ACTION CLUSTER")
	table := r.node.BrokerTable()
	for _, version := range []int16{13, 18} {
		req := fetchQuery{order: all(1)}.request()
		req.Version, req.ReplicaID, req.ReplicaState.ID = version, 2, 2
		r.expect("a consumer as a follower", r.serve(table, "alice", req), 29)
		r.expect("a broker", r.serve(table, "broker", req))
	}
	r.expect("a broker's epoch lookup", r.ask("broker", sample(kmsg.OffsetForLeaderEpoch, 1)))
}

func TestTopicsAreHiddenFromThoseWhoMayNotDescribeThem(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("alice", "READ TOPIC t")
	for _, version := range []int16{0, 1, 8, 13} {
		res := r.ask("alice", &kmsg.MetadataRequest{Version: version, IncludeTopicAuthorizedOperations: true}).(*kmsg.MetadataResponse)
		if len(res.Topics) != 1 || *res.Topics[0].Topic != "t" || version >= 8 && res.Topics[0].AuthorizedOperations != 1<<3|1<<8 {
			t.Errorf("Metadata v%d: %+v", version, res.Topics)
		}
	}
	page := r.ask("alice", &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 1}).(*kmsg.DescribeTopicPartitionsResponse)
	if showsHiddenName(page) || len(page.Topics) != 1 || page.NextCursor != nil || page.Topics[0].AuthorizedOperations != 1<<3|1<<8 {
		t.Errorf("DescribeTopicPartitions: %+v", page)
	}
	for _, req := range []kmsg.Request{
		&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: hiddenTopic}}},
		&kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: hiddenTopic}}},
	} {
		res := r.ask("alice", req)
		if r.expect("by id", res, 29); showsHiddenName(res) {
			t.Errorf("%T shows the name behind an id", res)
		}
	}
	for _, name := range []string{hiddenName, "missing"} {
		req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
		res := r.ask("alice", req).(*kmsg.MetadataResponse)
		if r.expect(name, res, 29); res.Topics[0].TopicID != uuid.Zero {
			t.Errorf("Metadata shows the id of %s", name)
		}
		r.expect(name, r.ask("alice", &kmsg.DeleteTopicsRequest{TopicNames: []string{name}}), 29)
	}
}

func TestDeletionIsAuthorizedWithCommittedTopics(t *testing.T) {
	for _, req := range []*kmsg.DeleteTopicsRequest{
		{TopicNames: []string{"new"}},
		{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("new")}}},
		{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: uuid.UUID{9}}}},
	} {
		r := newSecuredRig(t)
		r.grants.allow("alice", "DESCRIBE TOPIC new")
		r.node.CatchUp = func(context.Context) error {
			r.change(records.Versioned{Record: &records.TopicRecord{Name: "new", TopicID: uuid.UUID{9}}})
			return nil
		}
		r.expect("a topic that the image lacks at first", r.ask("alice", req), kerr.TopicAuthorizationFailed.Code)
	}
}

func TestCreatingTopicsNeedsCreate(t *testing.T) {
	r := newSecuredRig(t)
	var created []string
	r.node.Controller = topicCreator(func(name string) int16 {
		created = append(created, name)
		return kerr.InvalidReplicationFactor.Code
	})
	r.grants.allow("reader", "READ TOPIC new")
	r.grants.allow("blind", "CREATE CLUSTER")
	r.grants.allow("owner", "READ TOPIC new", "CREATE TOPIC new")
	r.grants.allow("operator", "READ TOPIC new", "CREATE CLUSTER")
	for user, want := range map[string]int16{"reader": 29, "blind": 29, "owner": 3, "operator": 3} {
		created = nil
		r.node.Waits = r.newWaits() // which has seen no refusal
		r.expect(user, r.ask(user, &kmsg.MetadataRequest{Version: 1, Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}}}), want)
		if (len(created) > 0) != (want == 3) {
			t.Errorf("%s created %v", user, created)
		}
	}
	r.node.Controller = topicCreator(func(string) int16 { return 0 })
	for user, want := range map[string]int16{"blind": 29, "root": 0} {
		req := &kmsg.CreateTopicsRequest{Version: 7, ValidateOnly: true, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new"}}}
		res := r.serve(r.node.BrokerTable(), user, req).(wire.Message).Response.(*kmsg.CreateTopicsResponse)
		if row := res.Topics[0]; row.ErrorCode != 0 || row.ConfigErrorCode != want {
			t.Errorf("configs for %s: %+v", user, row)
		}
	}
}

func TestEnvelopeRunsWithTheClientsRights(t *testing.T) {
	r := newSecuredRig(t)
	controller := new(obedient)
	r.node.Here = controller
	table := r.node.ControllerTable()
	alter := sample(kmsg.IncrementalAlterConfigs, 1)
	send := func(sender string) []int16 { // on behalf of User:ANONYMOUS
		req := enveloped(alter)
		res := r.decoded(req, r.serve(table, sender, req)).(*kmsg.EnvelopeResponse)
		if res.ErrorCode != 0 {
			return []int16{res.ErrorCode}
		}
		inner := alter.ResponseKind()
		if _, body, err := wire.ParseResponseHeader(res.ResponseData, alter.Key(), 1); err != nil || inner.ReadFrom(body) != nil {
			t.Fatalf("%+v: %v", res, err)
		}
		return errorCodes(inner)
	}
	if got := send("root"); !slices.Equal(got, []int16{29}) {
		t.Errorf("a client without rights: %v", got)
	}
	r.grants.allow("ANONYMOUS", "ALTER_CONFIGS TOPIC t")
	if got := send("alice"); !slices.Equal(got, []int16{31}) || len(controller.asked) > 0 {
		t.Errorf("a sender without CLUSTER_ACTION: %v, executed %v", got, controller.asked)
	}
	r.grants.allow("broker", "CLUSTER_ACTION CLUSTER")
	if got := send("broker"); got != nil || len(controller.asked) != 1 {
		t.Errorf("both with rights: %v, executed %v", got, controller.asked)
	}
}

func TestABrokerWithoutControllerRoleStillGuardsItsOwnSettings(t *testing.T) {
	r := newSecuredRig(t)
	controller := new(obedient)
	r.node.Controller = controller
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "1"},
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"},
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
	}}
	c := r.callAs("alice", req)
	c.delegated = true
	r.expect("denied here", r.decoded(req, r.node.BrokerTable().serve(t.Context(), c, req)), 31)
	if !slices.Equal(controller.asked, []string{"t"}) {
		t.Errorf("forwarded %v", controller.asked)
	}
}

// twoTopicGroups and twoTopicTxns use the topics "t" and "hidden".
type twoTopicGroups struct{ Groups }

func (twoTopicGroups) Fetch(_ context.Context, q *kmsg.OffsetFetchRequestGroup, _ bool) (kmsg.OffsetFetchResponseGroup, *kerr.Error) {
	g := kmsg.OffsetFetchResponseGroup{Group: q.Group}
	for _, name := range []string{"t", hiddenName} {
		if q.Topics == nil || slices.ContainsFunc(q.Topics, func(t kmsg.OffsetFetchRequestGroupTopic) bool { return t.Topic == name }) {
			g.Topics = append(g.Topics, kmsg.OffsetFetchResponseGroupTopic{Topic: name})
		}
	}
	return g, nil
}

func (twoTopicGroups) DescribeConsumer(_ context.Context, id string) kmsg.ConsumerGroupDescribeResponseGroup {
	return kmsg.ConsumerGroupDescribeResponseGroup{Group: id, Members: []kmsg.ConsumerGroupDescribeResponseGroupMember{
		{TargetAssignment: kmsg.Assignment{TopicPartitions: []kmsg.AssignmentTopicPartition{{Topic: "t"}, {Topic: hiddenName}}}},
	}}
}

type twoTopicTxns struct{ Transactions }

func (twoTopicTxns) Describe(context.Context, string) (txnruntime.Described, *kerr.Error) {
	partitions := []checkpoint.TopicPartition{{Topic: "t"}, {Topic: hiddenName}}
	return txnruntime.Described{Txn: &txn.Txn{}, Partitions: partitions}, nil
}

func TestGroupsAndTransactionsShowOnlyDescribableTopics(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Groups, r.node.Txns = twoTopicGroups{}, twoTopicTxns{}
	r.grants.allow("alice", "DESCRIBE TOPIC t", "DESCRIBE GROUP t", "DESCRIBE TRANSACTIONAL_ID t")
	for _, user := range []string{"alice", "root"} {
		for _, req := range []kmsg.Request{
			&kmsg.OffsetFetchRequest{Version: 2, Group: "t"},
			&kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "t"}}},
			sample(kmsg.ConsumerGroupDescribe, 1),
			sample(kmsg.DescribeTransactions, 0),
		} {
			if res := r.ask(user, req); showsHiddenName(res) != (user == "root") {
				t.Errorf("%s gets %+v", user, res)
			}
		}
	}
	for _, version := range []int16{9, 10} {
		named := []kmsg.OffsetFetchRequestGroupTopic{{Topic: hiddenName, TopicID: hiddenTopic, Partitions: []int32{0}}}
		req := &kmsg.OffsetFetchRequest{Version: version, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "t", Topics: named}}}
		res := r.ask("alice", req).(*kmsg.OffsetFetchResponse)
		if r.expect("a named topic", res, 29); len(res.Groups[0].Topics) != 1 {
			t.Errorf("v%d: %+v", version, res.Groups)
		}
	}
}

func TestIdempotenceNeedsWriteOnAnyTopicOrIdempotentWrite(t *testing.T) {
	r := newSecuredRig(t)
	r.node.IDs = &ProducerIDs{Images: r.node.Images, Clock: r.clock, last: 10}
	r.grants.allow("writer", "WRITE TOPIC another")
	r.grants.allow("old", "IDEMPOTENT_WRITE CLUSTER")
	r.grants.allow("reader", "READ TOPIC t")
	for user, want := range map[string][]int16{"writer": nil, "old": nil, "reader": {31}} {
		r.expect(user, r.ask(user, &kmsg.InitProducerIDRequest{}), want...)
	}
}
