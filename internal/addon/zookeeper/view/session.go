package view

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/jute"
	"weir/internal/addon/zookeeper/znodes"
	"weir/internal/common/base/escape"
	"weir/internal/common/security/acl"
)

// session is one connection. Its client is User:ANONYMOUS.
type session struct {
	b        *Backend
	remote   netip.AddrPort
	who      acl.Subject
	lastZxid int64 // that the client saw before it connected
	floor    int64 // see znodes.View; 0 until this node has reached lastZxid
	state    znodes.Session
	listings map[string]listing // of Kafka's fixed directories, with an authorizer
}

// listing keeps a change among hidden children from firing the watches on a directory.
type listing struct {
	checked int64  // the directory's Pzxid when its children were last compared
	shown   int64  // the Pzxid that the client sees
	digest  uint64 // of the visible children
	seed    maphash.Seed
}

// access decides by the ACLs of the tree's own image, which keeps a snapshot immutable.
type access struct {
	policy *acl.Policy
	acls   acl.Set
	who    acl.Subject
}

func (a *access) Topic(op kmsg.ACLOperation, name string) bool {
	return a.policy.Decide(a.acls, a.who, op, kmsg.ACLResourceTypeTopic, name) == acl.Allowed
}

func (a *access) Cluster(op kmsg.ACLOperation) bool {
	return a.policy.Decide(a.acls, a.who, op, kmsg.ACLResourceTypeCluster, acl.ClusterName) == acl.Allowed
}

func (s *session) view(tree *znodes.Tree) znodes.View {
	v := znodes.View{Tree: tree, Floor: s.floor}
	if s.b.o.Policy != nil {
		v.Access = &access{s.b.o.Policy, tree.Image().ACLs(), s.who}
	} else {
		v.HidesNames = s.b.o.HidesNames(tree.Image())
	}
	return v
}

type snapshot struct {
	znodes.View
	s *session
}

func (s *session) Snapshot() zookeeper.Snapshot {
	now := s.b.current()
	if now == nil {
		return nil
	}
	// If this node skipped the tree that the client saw last, that tree may have had a change which was undone within the same
	// step, and so left no stamp here. The floor is then above the client's zxid, which fires all its watches.
	if s.floor < s.lastZxid {
		if i, _ := slices.BinarySearch(now.history, s.lastZxid); i < len(now.history) {
			s.floor = now.history[i]
		}
	}
	return snapshot{s.view(now.tree), s}
}

func (v snapshot) Data(path string) []byte {
	v.s.state.NoteRead(v.View, path)
	return v.View.Data(path)
}

// Children warns of the one denial that keeps a broker from starting, since its client sees only an empty list.
func (v snapshot) Children(path string) []string {
	if b := v.s.b; v.HidesControllers(path) {
		if _, due := b.denials.Admit(b.o.Clock.Now()); due {
			b.o.Logger.Warn("a ZooKeeper client was denied the list of controllers, which a broker needs to start",
				"principal", v.s.who.Principal.String(), "host", acl.FormatHost(v.s.who.Host),
				"hint", `allow it DESCRIBE on the cluster from the brokers' hosts; see docs/operate/zookeeper.md, "SASL and ACLs"`)
		}
	}
	return v.View.Children(path)
}

func (v snapshot) Stat(path string) (jute.Stat, bool) {
	stat, ok := v.View.Stat(path)
	if !ok {
		v.s.state.NoteRead(v.View, path)
	}
	if !ok || !v.Filtered(path) {
		return stat, ok
	}
	l, known := v.s.listings[path]
	if !known || stat.Pzxid > l.checked {
		if !known {
			l.seed = maphash.MakeSeed()
		}
		digest := maphash.String(l.seed, strings.Join(v.View.Children(path), "/"))
		if !known || digest != l.digest {
			l.shown = stat.Pzxid
		}
		l.checked, l.digest = stat.Pzxid, digest
		if v.s.listings == nil {
			v.s.listings = map[string]listing{}
		}
		v.s.listings[path] = l
	}
	stat.Pzxid, stat.Cversion = l.shown, znodes.Version(l.shown)
	return stat, true
}

func (s *session) Sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return s.b.o.CatchUp(ctx)
}

// Write catches up before it translates, because a write is compared with the current state, and again before it returns.
// The controller does not repeat that comparison, so this node's clients write one at a time.
func (s *session) Write(ctx context.Context, writes []jute.Write) ([]jute.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := s.b.o.CatchUp(ctx); err != nil {
		return nil, err
	}
	select {
	case s.b.writing <- struct{}{}:
		defer func() { <-s.b.writing }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for the writes of other clients: %w", context.Cause(ctx))
	}
	plan, err := s.plan(writes)
	if err == nil && plan.Request != nil {
		err = s.execute(ctx, plan.Request, writes[plan.Index])
	}
	if err != nil {
		s.state.DropStale(s.view(s.b.state.Load().tree))
		if refusal, ok := errors.AsType[*znodes.Refusal](err); ok {
			s.b.refused.Add(1)
			w := writes[plan.Index]
			s.b.warn("refused a ZooKeeper write", s.remote, "operation", operationName(w), "path", logText(w.Path), "reason", logText(refusal.Reason))
		}
		return nil, &zookeeper.WriteError{Index: plan.Index, Err: err}
	}
	s.state = plan.Session
	view := s.view(s.b.state.Load().tree)
	results := make([]jute.Result, len(writes))
	for i, path := range plan.Paths {
		stat, ok := view.Stat(path)
		if !ok { // a command, such as a topic's deletion, leaves no znode
			stat = jute.Stat{Czxid: view.Zxid(), Mzxid: view.Zxid(), Pzxid: view.Zxid()}
		}
		results[i] = jute.Result{Path: path, Stat: stat}
	}
	return results, nil
}

func (s *session) plan(writes []jute.Write) (znodes.Plan, error) {
	tree := s.b.state.Load().tree
	return s.state.Plan(s.view(tree), writes, s.b.o.ReadOnly(tree.Image()))
}

func (s *session) execute(ctx context.Context, req kmsg.Request, w jute.Write) error {
	res, err := s.b.o.Admin(ctx, s.who, req)
	if err != nil {
		return err
	}
	failure := checkResponse(res)
	if failure != nil && !errors.As(failure, new(*znodes.Refusal)) {
		return failure
	}
	if err := s.b.o.CatchUp(ctx); err != nil {
		return err
	}
	if failure != nil && !s.alreadyGrown(req, w) {
		return failure
	}
	if skipped := unelected(res); len(skipped) > 0 {
		s.b.warn("some preferred replicas were not elected, because they are down or not in sync", s.remote,
			"count", len(skipped), "partitions", logText(strings.Join(skipped, ",")))
	}
	s.b.writes.Add(1)
	return nil
}

// alreadyGrown reports whether a refused request for more partitions has taken effect. When the controller fails before it
// responds, the request is repeated, and the next controller refuses to add partitions that exist.
func (s *session) alreadyGrown(req kmsg.Request, w jute.Write) bool {
	if _, ok := req.(*kmsg.CreatePartitionsRequest); !ok {
		return false
	}
	w.Version = jute.AnyVersion
	again, err := s.plan([]jute.Write{w})
	return err == nil && again.Request == nil
}

func (s *session) Close() {
	if topics := s.state.Unused(); len(topics) > 0 {
		s.b.warn("dropped the configuration of topics that their ZooKeeper client did not create on the same connection", s.remote,
			"topics", logText(strings.Join(topics, ",")))
	}
}

func operationName(w jute.Write) string {
	switch {
	case w.IsCreate():
		return "create"
	case w.Op == jute.OpDelete:
		return "delete"
	}
	return "setData"
}

const maxLogText = 500

func logText(s string) string { return escape.Truncated(s, maxLogText) }
