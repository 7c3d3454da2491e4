package api

import (
	"context"
	"log/slog"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/api/adminlog"
	"weir/internal/node/network"
)

// isDailyWork reports whether an API only reads, or does the ordinary work of clients and nodes.
func isDailyWork(key kmsg.Key) bool {
	return regexp.MustCompile(`^(Describe|List)|(Describe|Heartbeat|Fetch)$`).MatchString(key.Name()) || slices.Contains([]kmsg.Key{
		kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Metadata, kmsg.FindCoordinator, kmsg.OffsetForLeaderEpoch,
		kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.TxnOffsetCommit,
		kmsg.JoinGroup, kmsg.SyncGroup, kmsg.ShareAcknowledge, kmsg.StreamsGroupTopologyDescriptionUpdate,
		kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry,
		kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.FetchSnapshot, kmsg.UpdateRaftVoter, kmsg.Envelope,
		kmsg.BrokerRegistration, kmsg.ControllerRegistration, kmsg.AlterPartition, kmsg.AllocateProducerIDs, kmsg.AssignReplicasToDirs,
		kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState, kmsg.WriteShareGroupState, kmsg.DeleteShareGroupState, kmsg.ReadShareGroupStateSummary,
	}, key)
}

// answering stands in for a handler or a controller. Its responses fit sample requests, and have its code in every row.
type answering struct {
	Handler
	code int16
}

func (a answering) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	return a.respond(req), nil
}

func (a answering) Handle(_ context.Context, _ *Call, req kmsg.Request) wire.Response {
	return reply(a.respond(req))
}

func (a answering) respond(req kmsg.Request) kmsg.Response {
	var setCodes func(v reflect.Value)
	setCodes = func(v reflect.Value) {
		for f, value := range v.Fields() {
			if f.Name == "ErrorCode" {
				value.SetInt(int64(a.code))
			} else if f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct {
				setCodes(value.Index(0))
			}
		}
	}
	res := req.ResponseKind()
	populate(reflect.ValueOf(res).Elem(), "")
	setCodes(reflect.ValueOf(res).Elem())
	res.SetVersion(req.GetVersion())
	return res
}

func (r *securedRig) logChanges() *strings.Builder {
	lines := new(strings.Builder)
	r.node.Changes = adminlog.New(slog.New(slog.NewTextHandler(lines, nil)), r.clock)
	return lines
}

// sampleChange is sample with exactly one change, as an administrator sends it.
func sampleChange(key kmsg.Key, version int16) kmsg.Request {
	req := sample(key, version)
	switch q := req.(type) {
	case *kmsg.OffsetCommitRequest:
		q.MemberID = ""
	case *kmsg.LeaveGroupRequest:
		q.Members = []kmsg.LeaveGroupRequestMember{{InstanceID: new("t")}}
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		q.Deletions = nil
	}
	return req
}

func TestEveryAdministrativeAPIGivesOneLine(t *testing.T) {
	r := newSecuredRig(t)
	for api := range r.everyAPI() {
		if isDailyWork(api.key) {
			continue
		}
		for code, want := range map[int16]int{0: 1, kerr.RequestTimedOut.Code: 1, kerr.InvalidRequest.Code: 0} {
			lines, req := r.logChanges(), sampleChange(api.key, api.version)
			c := r.callAs("root", req)
			c.changes, c.Header.ClientID = r.node.Changes, new("job")
			api.table.handlers[api.key] = answering{code: code}
			api.table.serve(t.Context(), c, req)
			got := lines.String()
			if strings.Count(got, "principal=User:root client_id=job host=192.0.2.1") != want ||
				strings.Contains(got, "outcome=unknown") != (code == kerr.RequestTimedOut.Code) {
				t.Errorf("%s with code %d logs %q, want %d lines: describe it in package adminlog, or add it to isDailyWork", api, code, got, want)
			}
		}
	}
}

func TestForwardedChangeIsLoggedUnlessItsBrokerDoesThat(t *testing.T) {
	for software, want := range map[network.Software]int{{Name: "apache-kafka-java", Version: "4.4.0"}: 1, {Name: "weir", Version: "4.3.1"}: 0} {
		r := newSecuredRig(t)
		lines, req := r.logChanges(), enveloped(sample(kmsg.CreateTopics, 7))
		r.node.Here = answering{}
		c := r.callAs("root", req)
		c.changes, c.authorizer = r.node.Changes, nil
		c.Conn.SetSoftware(software)
		r.node.ControllerTable().serve(t.Context(), c, req)
		c.Header.Key = int16(kmsg.CreateTopics) // an internal topic is created without an Envelope
		r.node.ControllerTable().serve(t.Context(), c, sample(kmsg.CreateTopics, 7))
		if got := lines.String(); strings.Count(got, "action=create_topic") != 2*want || strings.Count(got, "User:root") != want {
			t.Errorf("from %s: %q", software.Name, got)
		}
	}
}

func TestChangeThroughAnotherProtocolIsLogged(t *testing.T) {
	r := newSecuredRig(t)
	lines := r.logChanges()
	r.node.Controller = answering{}
	for _, user := range []string{"denied", "root"} {
		req := sample(kmsg.CreateTopics, 7)
		if _, err := r.node.Admin("zk").Do(t.Context(), r.callAs(user, req).Subject(), req); err != nil {
			t.Fatal(err)
		}
	}
	if got := lines.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "principal=User:root client_id=zk host=192.0.2.1") {
		t.Error(got)
	}
}
