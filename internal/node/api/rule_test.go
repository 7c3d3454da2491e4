package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// need is what Apache Kafka requires for the sample request of an API, and its error code without it.
type need struct {
	code        int16
	permissions []permission
}

func needOf(key kmsg.Key, version int16, onController bool) (need, bool) {
	needs := func(code int16, permissions ...permission) (need, bool) { return need{code, permissions}, true }
	switch key {
	case kmsg.Produce:
		return needs(29, "WRITE TOPIC t")
	case kmsg.Fetch:
		if onController {
			return needs(31, "CLUSTER_ACTION CLUSTER")
		}
		return needs(29, "READ TOPIC t")
	case kmsg.DescribeProducers:
		return needs(29, "READ TOPIC t")
	case kmsg.ListOffsets, kmsg.Metadata, kmsg.OffsetForLeaderEpoch, kmsg.DescribeTopicPartitions:
		return needs(29, "DESCRIBE TOPIC t")
	case kmsg.CreateTopics:
		return needs(29, "CREATE TOPIC t")
	case kmsg.DeleteTopics, kmsg.DeleteRecords:
		return needs(29, "DELETE TOPIC t")
	case kmsg.CreatePartitions:
		return needs(29, "ALTER TOPIC t")
	case kmsg.DescribeConfigs:
		return needs(29, "DESCRIBE_CONFIGS TOPIC t")
	case kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs:
		return needs(29, "ALTER_CONFIGS TOPIC t")
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.AlterShareGroupOffsets:
		return needs(30, "READ GROUP t")
	case kmsg.StreamsGroupTopologyDescriptionUpdate:
		return needs(30, "READ GROUP t")
	case kmsg.FindCoordinator, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.OffsetFetch:
		return needs(30, "DESCRIBE GROUP t")
	case kmsg.StreamsGroupDescribe, kmsg.ShareGroupDescribe, kmsg.DescribeShareGroupOffsets:
		return needs(30, "DESCRIBE GROUP t")
	case kmsg.ConsumerGroupHeartbeat, kmsg.StreamsGroupHeartbeat, kmsg.ShareGroupHeartbeat:
		return needs(30, "READ GROUP t", "DESCRIBE TOPIC t")
	case kmsg.OffsetCommit:
		return needs(30, "READ GROUP t", "READ TOPIC t")
	case kmsg.DeleteGroups, kmsg.OffsetDelete, kmsg.DeleteShareGroupOffsets:
		return needs(30, "DELETE GROUP t")
	case kmsg.InitProducerID, kmsg.EndTxn:
		return needs(53, "WRITE TRANSACTIONAL_ID t")
	case kmsg.AddPartitionsToTxn:
		if version >= 4 {
			return needs(31, "CLUSTER_ACTION CLUSTER")
		}
		return needs(53, "WRITE TRANSACTIONAL_ID t", "WRITE TOPIC t")
	case kmsg.AddOffsetsToTxn:
		return needs(53, "WRITE TRANSACTIONAL_ID t", "READ GROUP t")
	case kmsg.TxnOffsetCommit:
		return needs(53, "WRITE TRANSACTIONAL_ID t", "READ GROUP t", "READ TOPIC t")
	case kmsg.DescribeTransactions:
		return needs(53, "DESCRIBE TRANSACTIONAL_ID t")
	}
	p := clusterNeedOf(key, onController)
	return need{31, []permission{p}}, p != ""
}

func clusterNeedOf(key kmsg.Key, onController bool) permission {
	switch key {
	case kmsg.DescribeLogDirs, kmsg.DescribeQuorum, kmsg.ListPartitionReassignments, kmsg.DescribeACLs, kmsg.DescribeUserSCRAMCredentials:
		return "DESCRIBE CLUSTER"
	case kmsg.ListConfigResources, kmsg.DescribeClientQuotas:
		return "DESCRIBE_CONFIGS CLUSTER"
	case kmsg.AlterClientQuotas:
		return "ALTER_CONFIGS CLUSTER"
	case kmsg.AlterReplicaLogDirs, kmsg.UpdateFeatures, kmsg.ElectLeaders, kmsg.AlterPartitionAssignments, kmsg.UnregisterBroker,
		kmsg.UnregisterController, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter, kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials:
		return "ALTER CLUSTER"
	case kmsg.WriteTxnMarkers, kmsg.Envelope, kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.FetchSnapshot,
		kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.AlterPartition, kmsg.AllocateProducerIDs, kmsg.AssignReplicasToDirs,
		kmsg.ControllerRegistration, kmsg.UpdateRaftVoter, kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState,
		kmsg.WriteShareGroupState, kmsg.DeleteShareGroupState, kmsg.ReadShareGroupStateSummary:
		return "CLUSTER_ACTION CLUSTER"
	case kmsg.DescribeCluster:
		if onController {
			return "ALTER CLUSTER"
		}
	}
	return ""
}

// servedAPI is one version of an API on one kind of listener.
type servedAPI struct {
	table        *Table
	key          kmsg.Key
	version      int16
	onController bool
}

func (s servedAPI) String() string {
	return fmt.Sprintf("%s v%d (controller listener: %t)", s.key.Name(), s.version, s.onController)
}

func (r *securedRig) everyAPI() iter.Seq[servedAPI] {
	return func(yield func(servedAPI) bool) {
		for i, table := range []*Table{r.node.BrokerTable(), r.node.ControllerTable()} {
			for _, key := range table.Keys() {
				versions, _ := wire.Supported(key)
				for v := versions.Min; v <= versions.Max; v++ {
					if !yield(servedAPI{table, kmsg.Key(key), v, i == 1}) {
						return
					}
				}
			}
		}
	}
}

// codes returns the error codes that the client of a request can see.
func (r *securedRig) codes(req kmsg.Request, res wire.Response) []int16 {
	r.Helper()
	if fetch, ok := res.(*wire.FetchResponse); ok {
		return errorCodes(fetch)
	}
	return errorCodes(r.decoded(req, res))
}

// The node has no replicas, controller or coordinators, so a request that is executed panics.
func TestEveryAPIRefusesAUserWithoutRights(t *testing.T) {
	r := newSecuredRig(t)
	for s := range r.everyAPI() {
		n, known := needOf(s.key, s.version, s.onController)
		want := []int16{n.code}
		switch {
		case s.key == kmsg.ApiVersions, s.key == kmsg.SASLHandshake, s.key == kmsg.SASLAuthenticate,
			s.key == kmsg.GetTelemetrySubscriptions, s.key == kmsg.PushTelemetry:
			continue
		case s.table.rules[s.key].public:
			t.Errorf("%v is public", s)
		case s.key == kmsg.ListGroups, s.key == kmsg.ListTransactions, s.key == kmsg.DescribeCluster && !s.onController,
			s.key == kmsg.DescribeLogDirs && s.version < 3: // it has no field for the error
			want = nil
		case s.key >= kmsg.CreateDelegationToken && s.key <= kmsg.DescribeDelegationToken:
			want = []int16{kerr.DelegationTokenRequestNotAllowed.Code} // a user who has logged in needs no ACL for own tokens
		case !known:
			t.Fatalf("%v is missing in needOf", s)
		}
		req, logged := sample(s.key, s.version), r.grants.denials
		res := r.serve(s.table, "ANONYMOUS", req)
		if got := r.codes(req, res); !slices.Equal(got, want) {
			t.Errorf("%v: codes %v, want %v", s, got, want)
		}
		if m, ok := res.(wire.Message); ok && bytes.Contains(m.AppendTo(nil), []byte(hiddenName)) {
			t.Errorf("%v shows a name: %+v", s, m.Response)
		}
		if known && r.grants.denials == logged {
			t.Errorf("%v: the denial is not logged", s)
		}
	}
}

func TestEveryRuleNeedsExactlyKafkasPermissions(t *testing.T) {
	r := newSecuredRig(t)
	passes := func(s servedAPI, permissions []permission) (reached bool) {
		r.grants.set = new(grants).set
		r.grants.allow("alice", permissions...)
		req := sample(s.key, s.version)
		s.table.rules[s.key].enforce(t.Context(), r.callAs("alice", req), req,
			executorFunc(func(_ context.Context, _ *Call, req kmsg.Request) wire.Response {
				reached = true
				return reply(req.ResponseKind())
			}))
		return reached
	}
	for s := range r.everyAPI() {
		n, known := needOf(s.key, s.version, s.onController)
		inHandler := slices.Contains([]kmsg.Key{kmsg.Metadata, kmsg.DescribeTopicPartitions, kmsg.OffsetFetch}, s.key)
		if !known || inHandler || s.key == kmsg.Fetch && !s.onController {
			continue
		}
		if !passes(s, n.permissions) {
			t.Errorf("%v is refused with %v", s, n.permissions)
		}
		for i, p := range n.permissions {
			less := slices.Delete(slices.Clone(n.permissions), i, i+1)
			if !strings.HasPrefix(string(p), "DESCRIBE ") { // the weakest permission must not stand in for another
				less = append(less, "DESCRIBE "+p[strings.Index(string(p), " "):])
			}
			if passes(s, less) {
				t.Errorf("%v passes without %s", s, p)
			}
		}
	}
}

func TestRequestsBeforeTheACLsAreLoaded(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.loading, r.grants.policy.AllowIfNoACL = true, true
	for s := range r.everyAPI() {
		if s.table.rules[s.key].public || s.key == kmsg.DescribeLogDirs && s.version < 3 {
			continue
		}
		req := sample(s.key, s.version)
		res := r.serve(s.table, "alice", req)
		if closed, ok := res.(wire.Fail); ok && errors.Is(closed.Err, errACLsNotLoaded) {
			if _, known := needOf(s.key, s.version, true); known && s.onController { // these listeners start early
				t.Errorf("%v closes the connection", s)
			}
		} else if got := r.codes(req, res); !slices.Equal(got, []int16{kerr.UnknownServerError.Code}) {
			t.Errorf("%v: codes %v", s, got)
		}
	}
	if got := errorCodes(r.ask("root", sample(kmsg.Metadata, 0))); slices.Contains(got, kerr.UnknownServerError.Code) {
		t.Errorf("a super user gets %v", got)
	}
}

func TestOnlyTheQuorumsRequestsAreAdmittedEarly(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.loading, r.grants.early = true, true
	ofQuorum := []kmsg.Key{kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.Fetch, kmsg.FetchSnapshot}
	for s := range r.everyAPI() {
		req, guard, reached := sample(s.key, s.version), s.table.rules[s.key], false
		call := r.callAs("alice", req)
		call.authorizer = r.node.Authorizer
		guard.enforce(t.Context(), call, req, executorFunc(func(context.Context, *Call, kmsg.Request) wire.Response {
			reached = true
			return nil
		}))
		if reached != (guard.public || s.onController && slices.Contains(ofQuorum, s.key)) {
			t.Errorf("%v: reaches its handler: %t", s, reached)
		}
	}
}

func TestTableRefusesAHandlerWithoutARule(t *testing.T) {
	defer func() {
		if p := recover(); p != "BUG: no authorization rule for Vote" {
			t.Errorf("panic: %v", p)
		}
	}()
	NewTable(nil, &Forward{API: kmsg.Vote})
}
