package znodes

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper/jute"
	"weir/internal/common/config"
)

// Refusal is an error with a reason for the log, since ZooKeeper's errors carry no text. Reasons may quote the client.
// Routine results, such as a znode that does not exist, are a plain jute.Code.
type Refusal struct {
	Code   jute.Code
	Reason string
}

func (r *Refusal) Error() string { return r.Reason }

func (r *Refusal) Unwrap() error { return r.Code }

func invalid(format string, args ...any) error {
	return &Refusal{jute.ErrBadArguments, fmt.Sprintf(format, args...)}
}

func forbidden(reason string) error { return &Refusal{jute.ErrNoAuth, reason} }

// Session is what translation remembers of one connection. Copies are independent.
type Session struct {
	// Resumed is set if the client had another connection before, whose pending configs are lost.
	Resumed bool

	// Tools write a topic's config znode before the topic, which Kafka creates with one request. Until then it is not visible.
	pending map[string]pendingConfig
	// The config znode that the client read last, and what it showed.
	readPath   string
	readValues map[string]string
}

type pendingConfig struct {
	values map[string]string
	bytes  int
}

// NoteRead records that the client read a znode or found none, so that writing it back removes only values that it showed.
func (s *Session) NoteRead(v View, path string) {
	if n := v.parse(path); n.isConfig() {
		s.readPath, s.readValues = n.path, v.visibleConfigs(n)
	}
}

// DropStale forgets the configurations that wait for a topic which exists, so that no later topic of that name inherits them.
func (s *Session) DropStale(v View) {
	s.pending = maps.Clone(s.pending)
	maps.DeleteFunc(s.pending, func(name string, _ pendingConfig) bool { return v.seesTopic(name) })
}

// Unused returns the topics whose configuration is still waiting for their creation.
func (s *Session) Unused() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.pending)), func(name string) bool { return len(s.pending[name].values) == 0 })
}

// Plan is the translation of one write or multi.
type Plan struct {
	Request kmsg.Request // nil if the cluster does not change
	Index   int          // the write that Request or an error belongs to
	Paths   []string     // of each write, with the number of a sequential create
	Session Session      // replaces the session if the request succeeds

	view     View
	readOnly string
}

// Plan translates writes that must succeed or fail together. readOnly, unless empty, is why the client may change nothing.
// Versions are compared with this view: the controller does not check them again.
func (s Session) Plan(v View, writes []jute.Write, readOnly string) (Plan, error) {
	p := Plan{Session: s, view: v, readOnly: readOnly}
	p.Session.pending = maps.Clone(s.pending)
	for i, w := range writes {
		if w.Sequential {
			w.Path += fmt.Sprintf("%010d", Version(v.Zxid()))
		}
		// The view does not show the change, so an operation that follows it would be judged by the wrong state.
		if p.Request != nil && v.parse(w.Path).kind != configChange {
			return Plan{Index: i}, invalid("a multi may change the cluster once, and only notifications may follow that change; " +
				"send the operations one by one")
		}
		req, err := p.translate(w)
		if err != nil {
			return Plan{Index: i}, err
		}
		if req != nil {
			p.Request, p.Index = req, i
		}
		p.Paths = append(p.Paths, w.Path)
	}
	return p, nil
}

func (p *Plan) translate(w jute.Write) (kmsg.Request, error) {
	_, exists := p.view.Stat(w.Path)
	switch {
	case w.IsCreate() && exists:
		return nil, jute.ErrNodeExists
	case w.IsCreate():
	case !exists:
		return nil, jute.ErrNoNode
	case w.Version != jute.AnyVersion && !p.view.hasVersion(w.Path, w.Version):
		return nil, jute.ErrBadVersion
	case w.Op == jute.OpCheck:
		return nil, nil
	}
	n := p.view.parse(w.Path)
	write := p.writer(n, w)
	switch {
	case write == nil:
		return nil, forbidden(p.advise(n, w))
	case p.readOnly != "":
		return nil, forbidden(p.readOnly)
	case w.Restricted:
		return nil, &Refusal{jute.ErrInvalidACL, "znodes have no ACLs of their own; use kafka-acls.sh --bootstrap-server"}
	}
	return write(n, w.Data)
}

// writer returns the function that translates a write, or nil if there is none.
func (p *Plan) writer(n node, w jute.Write) func(node, []byte) (kmsg.Request, error) {
	switch {
	case w.Op == jute.OpDelete, w.Ephemeral, w.Sequential != (n.kind == configChange):
		return nil
	case n.isConfig():
		return p.writeConfig
	case n.kind == topic && !w.IsCreate():
		return p.growTopic
	case !w.IsCreate():
		return nil
	}
	switch n.kind {
	case topic:
		return p.createTopic
	case topicDeletion:
		return p.deleteTopic
	case reassignment:
		return p.reassign
	case preferredElection:
		return p.elect
	case configChange:
		return p.checkNotification
	case userClientList: // created as the parent of a quota, and visible with it
		return func(node, []byte) (kmsg.Request, error) { return nil, nil }
	}
	if !p.view.chrootSet && p.view.img.NumBrokers() == 0 && !reservedPath(w.Path) && !belowChroot(w.Path) && len(w.Data) == 0 {
		return storeChroot
	}
	return nil
}

// reservedPath reports whether a path starts with a name that Kafka or ZooKeeper used, and so is not meant as a chroot.
func reservedPath(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	own, _ := fixedChildren("")
	return slices.Contains(own, first) || strings.HasPrefix(first, "kafka-acl") ||
		slices.Contains([]string{"zookeeper", "delegation_token", "feature", "migration"}, first)
}

// belowChroot reports whether a path ends like one of Kafka's, as /kafka/config/topics does. Its client already has a chroot.
// A single name proves nothing: /kafka/cluster is a plausible chroot.
func belowChroot(path string) bool {
	for i := range strings.LastIndexByte(path, '/') {
		if path[i] == '/' && (parseBelow(path[i:]).kind != unknown || strings.HasPrefix(path[i:], "/consumers/")) {
			return true
		}
	}
	return false
}

// advise returns what to do instead of a write that has no translation.
func (p *Plan) advise(n node, w jute.Write) string {
	below := func(dir string) bool { return strings.HasPrefix(n.path+"/", dir+"/") }
	switch {
	case n.kind == aboveChroot || n.kind == unknown && n.path == "":
		return "this cluster's znodes are under " + p.view.chroot + " (" + config.KeyZooKeeperChroot + "); Weir stores no others"
	case below("/consumers"):
		return "ZooKeeper-based consumers are not supported; use --bootstrap-server, or a consumer with bootstrap.servers"
	case strings.HasPrefix(n.path, "/kafka-acl"):
		return "use kafka-acls.sh --bootstrap-server"
	case n.kind == reassignment:
		return "to change or cancel a reassignment, use kafka-reassign-partitions.sh --bootstrap-server with --additional or --cancel"
	case w.Op == jute.OpDelete && (below(pathTopics) || below(pathTopicConfigs)):
		return "deleting a znode does not delete a topic; use kafka-topics.sh --delete"
	case below("/config"):
		return "use kafka-configs.sh"
	case below(pathBrokers) || below("/brokers/seqid") || below(pathController) || below(pathControllerEpoch) || below("/cluster"):
		return "the KRaft quorum maintains this znode; a ZooKeeper-mode Kafka broker cannot join, so start Weir with its server.properties"
	case w.IsCreate() && p.view.chroot == "" && !reservedPath(w.Path):
		return "this cluster's znodes are at the root, and Weir stores no others; connect without a chroot, or set " +
			config.KeyZooKeeperChroot
	}
	return "Weir shows Kafka's metadata and is not a general ZooKeeper; use Kafka's tools, or a real ZooKeeper for other data"
}

// decode parses a znode's JSON. Its errors do not quote values, which may be secrets.
func decode(data []byte, into any) error {
	err := json.Unmarshal(data, into)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return invalid("the data is not JSON: error at byte %d", syntax.Offset)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return invalid("the JSON field %q has the wrong type or range at byte %d", wrong.Field, wrong.Offset)
	}
	return err
}
