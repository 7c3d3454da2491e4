package api

import (
	"context"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
)

// grants is an authorizer with the real decisions, over ACLs that a test adds. User:root is a super user.
type grants struct {
	set     acl.Set
	policy  acl.Policy
	loading bool
	early   bool // the stored ACLs admit everybody
	denials int
}

func (g *grants) Allows(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	ok := g.Permits(who, op, kind, name)
	if !ok {
		g.denials++
	}
	return ok
}

func (g *grants) Permits(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return g.policy.Decide(g.set, who, op, kind, name) == acl.Allowed
}

func (g *grants) PermitsAny(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	return g.policy.AllowsAny(g.set, who, op, kind)
}

func (g *grants) Ready(who acl.Subject) bool {
	return !g.loading || g.policy.IsSuperUser(who.Principal)
}

func (*grants) Policy() *acl.Policy { return new(acl.Policy) }

func (g *grants) AdmitsEarly(who acl.Subject) bool { return g.early && !g.Ready(who) }

// permission is written "READ TOPIC t", or "ALTER CLUSTER".
type permission string

// allow grants permissions to a user, from any host.
func (g *grants) allow(user string, permissions ...permission) {
	for _, p := range permissions {
		words := append(strings.Fields(string(p)), acl.ClusterName)
		op, _ := kmsg.ParseACLOperation(words[0])
		kind, _ := kmsg.ParseACLResourceType(words[1])
		g.set = g.set.With(acl.Entry{
			ID: uuid.UUID{1, byte(g.set.Len())}, ResourceType: kind, ResourceName: words[2], Pattern: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: "*", Operation: op, Permission: kmsg.ACLPermissionTypeAllow,
		})
	}
}

// securedRig is a rig with an authorizer. Its node has no controller, coordinators or log directories unless a test adds them,
// so a request that reaches one of them panics.
type securedRig struct {
	*rig
	grants *grants
	node   *Node
}

const hiddenName = "hidden"

func newSecuredRig(t *testing.T) *securedRig {
	r := &securedRig{rig: newRig(t, 1, 1), grants: &grants{}}
	r.grants.policy.SuperUsers = map[principal.Principal]bool{principal.User("root"): true}
	r.addLedTopic(hiddenName)
	level := records.NewFeatureLevelRecord()
	level.Name, level.FeatureLevel = image.FeatureGroup, 1
	r.change(records.Versioned{Record: &level})
	r.change(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureStreams, FeatureLevel: 1}})
	r.change(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureShare, FeatureLevel: 1}})
	r.node = &Node{
		NodeID: 1, Images: r.images, Clock: r.clock, Buffers: new(batch.Pool), Logger: slog.New(slog.DiscardHandler), Authorizer: r.grants,
		Configs: brokerConfigs(t, nil), Groups: hiddenGroups{}, Txns: hiddenTxns{}, Waits: r.newWaits(),
		AutoCreateTopics: true, FetchMaxBytes: 1 << 20, SessionSlots: 10, MaxPartitions: 100,
	}
	return r
}

var hiddenTopic = uuid.UUID{1} // see addLedTopic

type hiddenGroups struct{ Groups }

func (hiddenGroups) List(context.Context, []string, []string) ([]kmsg.ListGroupsResponseGroup, *kerr.Error) {
	return []kmsg.ListGroupsResponseGroup{{Group: hiddenName}}, nil
}

type hiddenTxns struct{ Transactions }

func (hiddenTxns) List(context.Context, *txn.Filter) ([]*txn.Txn, *kerr.Error) {
	return []*txn.Txn{{ID: hiddenName}}, nil
}

func (r *securedRig) callAs(user string, req kmsg.Request) *Call {
	return &Call{
		Conn: new(network.Conn), Header: wire.Header{Key: req.Key(), Version: req.GetVersion()}, authorizer: r.grants,
		client: &acl.Subject{Principal: principal.User(user), Host: netip.MustParseAddr("192.0.2.1")},
	}
}

func (r *securedRig) serve(table *Table, user string, req kmsg.Request) wire.Response {
	return table.serve(r.Context(), r.callAs(user, req), req)
}

// ask returns the broker's response as its client decodes it.
func (r *securedRig) ask(user string, req kmsg.Request) kmsg.Response {
	return r.decoded(req, r.serve(r.node.BrokerTable(), user, req))
}

func (r *securedRig) decoded(req kmsg.Request, res wire.Response) kmsg.Response {
	r.Helper()
	m, ok := res.(wire.Message)
	if !ok {
		r.Fatalf("%s v%d: %#v", wire.Name(req.Key()), req.GetVersion(), res)
	}
	out := req.ResponseKind()
	if err := out.ReadFrom(m.AppendTo(nil)); err != nil {
		r.Fatal(err)
	}
	return out
}

// sample returns a request with one element in each list, in which every name is "t" and every topic id that of topic "t".
func sample(key kmsg.Key, version int16) kmsg.Request {
	full, req := key.Request(), key.Request()
	populate(reflect.ValueOf(full).Elem(), "")
	switch q := full.(type) {
	case *kmsg.MetadataRequest:
		q.Topics[0].TopicID = uuid.Zero
	case *kmsg.DeleteTopicsRequest:
		q.Topics[0].Topic = nil
	case *kmsg.FetchRequest:
		q.ForgottenTopics = nil
	}
	full.SetVersion(version)
	req.SetVersion(version)
	if err := req.ReadFrom(full.AppendTo(nil)); err != nil { // drops the fields of other versions
		panic(err)
	}
	return req
}

func populate(v reflect.Value, field string) {
	switch v.Kind() {
	case reflect.Struct:
		if d, ok := v.Addr().Interface().(interface{ Default() }); ok {
			d.Default()
		}
		for f, value := range v.Fields() {
			if f.IsExported() {
				populate(value, f.Name)
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		populate(v.Index(0), field)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem(), field)
	case reflect.String:
		v.SetString("t")
	case reflect.Array:
		v.Set(reflect.ValueOf(rigTopic).Convert(v.Type()))
	case reflect.Int8, reflect.Int16:
		if field == "ResourceType" || field == "Acks" {
			v.SetInt(map[string]int64{"ResourceType": 2, "Acks": 1}[field])
		}
	default:
	}
}

// errorCodes returns the distinct error codes in a response, in the order of their first appearance, without 0.
func errorCodes(res any) []int16 {
	var codes []int16
	var walk func(v reflect.Value, field string)
	walk = func(v reflect.Value, field string) {
		switch v.Kind() {
		case reflect.Pointer:
			walk(v.Elem(), field)
		case reflect.Struct:
			for f, value := range v.Fields() {
				walk(value, f.Name)
			}
		case reflect.Slice:
			for i := range v.Len() {
				walk(v.Index(i), field)
			}
		case reflect.Int16:
			if c := int16(v.Int()); field == "ErrorCode" && c != 0 && !slices.Contains(codes, c) {
				codes = append(codes, c)
			}
		default:
		}
	}
	walk(reflect.ValueOf(res), "")
	return codes
}
