package api

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
)

// grantingController grants every request, as one that knows no groups may.
type grantingController struct{ requests int }

func (c *grantingController) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	c.requests++
	return req.ResponseKind(), nil
}

// denyInterns forbids the group interns everything on topic t.
func (r *securedRig) denyInterns() {
	id := uuid.UUID{2}
	r.change(records.Versioned{Record: &records.AccessControlEntryRecord{
		ID: id, ResourceType: int8(kmsg.ACLResourceTypeTopic), ResourceName: "t",
		PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), Principal: "Group:interns", Host: "*",
		Operation: int8(kmsg.ACLOperationAll), PermissionType: int8(kmsg.ACLPermissionTypeDeny),
	}})
	denial, _ := r.images.Image().ACLs().Get(id)
	r.grants.set = r.grants.set.With(denial)
}

// callAsMember returns a call of User:alice, whose login has named some groups.
func (r *securedRig) callAsMember(req kmsg.Request, names ...string) *Call {
	groups, err := principal.NewGroups(names)
	if err != nil {
		r.Fatal(err)
	}
	c := r.callAs("alice", req)
	c.client.Principal.Groups = groups
	c.Body = req.AppendTo(nil)
	return c
}

func (r *securedRig) dispatch(c *Call) wire.Response {
	table := r.node.BrokerTable()
	return table.dispatch(r.Context(), c, table.handlers[c.Header.Key])
}

func TestBrokerLeavesNoDeniedGroupToTheController(t *testing.T) {
	for name, c := range map[string]struct {
		brokerOnly bool
		groups     []string
		forwarded  bool
	}{
		"no groups":       {true, nil, true},
		"other groups":    {true, []string{"staff"}, true},
		"a denied group":  {true, []string{"interns", "staff"}, false},
		"a combined node": {false, nil, false},
	} {
		r := newSecuredRig(t)
		controller := new(grantingController)
		r.node.Controller, r.node.BrokerOnly = controller, c.brokerOnly
		r.denyInterns()
		req := sample(kmsg.CreatePartitions, 3)
		codes := errorCodes(r.decoded(req, r.dispatch(r.callAsMember(req, c.groups...))))
		refused := slices.Contains(codes, kerr.TopicAuthorizationFailed.Code)
		if (controller.requests > 0) != c.forwarded || refused == c.forwarded {
			t.Errorf("%s: forwarded %d requests, error codes %v", name, controller.requests, codes)
		}
	}
}

func TestEnvelopeNamesTheClientsGroups(t *testing.T) {
	c := newSecuredRig(t).callAsMember(sample(kmsg.CreatePartitions, 3), "interns")
	if groups := c.origin().Principal.Groups; !groups.Contains("interns") {
		t.Errorf("it names %v", groups.Names())
	}
}

func TestTokenIsNoWayAroundADeny(t *testing.T) {
	notAllowed, denied := kerr.DelegationTokenRequestNotAllowed.Code, kerr.DelegationTokenAuthorizationFailed.Code
	for name, c := range map[string]struct {
		group, owner string
		byToken      bool
		want         int16
	}{
		"another group":              {group: "staff"},
		"a denied group":             {group: "interns", want: notAllowed},
		"its member names itself":    {group: "interns", owner: "alice", want: notAllowed},
		"its member names another":   {group: "interns", owner: "bob"},
		"an owner without an ACL":    {group: "staff", owner: "carol", want: denied},
		"a client that used a token": {group: "staff", byToken: true, want: notAllowed},
	} {
		r := newSecuredRig(t)
		controller := new(grantingController)
		r.node.Controller = controller
		r.denyInterns()
		r.grants.allow("alice", "CREATE_TOKENS USER User:bob")
		req := &kmsg.CreateDelegationTokenRequest{
			Version: 3, OwnerPrincipalType: new(principal.UserType), OwnerPrincipalName: &c.owner,
		}
		call := r.callAsMember(req, c.group)
		call.client.Principal.Token = c.byToken
		res := r.decoded(req, r.dispatch(call)).(*kmsg.CreateDelegationTokenResponse)
		if res.ErrorCode != c.want || (controller.requests > 0) != (c.want == 0) {
			t.Errorf("%s: error code %d, forwarded %d requests", name, res.ErrorCode, controller.requests)
		}
	}
}

func TestIdleFetchSessionLosesItsRight(t *testing.T) {
	for name, deniedFirst := range map[string]bool{"by a new ACL": false, "by a new login": true} {
		r := newSecuredRig(t)
		r.grants.allow("alice", "READ TOPIC t")
		first := sessionRequest(12, 0, 0)
		first.Topics = []kmsg.FetchRequestTopic{
			{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}},
		}
		c := r.callAsMember(first, "interns")
		if deniedFirst {
			r.denyInterns()
			c = r.callAsMember(first, "staff")
		}
		id := r.fetcher().Handle(t.Context(), c, first).(*wire.FetchResponse).SessionID
		poll := func(epoch int32) []int16 {
			return errorCodes(r.fetcher().Handle(t.Context(), c, sessionRequest(12, id, epoch)))
		}
		if codes := poll(1); id == 0 || codes != nil {
			t.Fatalf("%s: session %d begins with the error codes %v", name, id, codes)
		}
		if deniedFirst {
			c = r.callAsMember(first, "interns")
		} else {
			r.denyInterns()
		}
		if codes := poll(2); !slices.Equal(codes, []int16{kerr.TopicAuthorizationFailed.Code}) {
			t.Errorf("%s: error codes %v", name, codes)
		}
	}
}
