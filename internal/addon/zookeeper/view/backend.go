// Package view serves a node's metadata to the ZooKeeper listener. It follows the image with a znodes.Tree, and sends what
// package znodes makes of a write to the active controller.
//
// backend.go follows the metadata, session.go reads and writes for one connection, and responses.go interprets Kafka's responses.
package view

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/znodes"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

const (
	// requestTimeout bounds a sync or a write.
	requestTimeout = 15 * time.Second
	// maxIsolation is how long a node without a quorum leader keeps serving. After that, clients should try another node.
	maxIsolation = 10 * time.Second
	// maxHistory is how many zxids of past trees are kept: about half an hour of an idle cluster.
	maxHistory = 4096

	logBurst     = 50
	logPerSecond = 2
)

// Options connects a Backend to its node.
type Options struct {
	ClusterID string
	Chroot    string // of the file, or empty
	Clock     clock.Clock
	Logger    *slog.Logger
	Policy    *acl.Policy // nil without an authorizer

	Voters    func(*image.Image) []znodes.Voter
	CaughtUp  func(offset int64, epoch int32) bool
	HasLeader func() bool
	// ReadOnly returns why clients may not write, or "".
	ReadOnly func(*image.Image) string
	// HidesNames sets znodes.View.HidesNames if there is no Policy.
	HidesNames func(*image.Image) bool
	// CatchUp returns when Apply has seen everything that was committed before the call.
	CatchUp func(context.Context) error
	// Admin authorizes a client's request and executes it.
	Admin func(context.Context, acl.Subject, kmsg.Request) (kmsg.Response, error)
}

// Backend implements zookeeper.Backend and quorum.Subscriber.
type Backend struct {
	o        Options
	limiter  *loggers.Limiter
	denials  *loggers.Limiter // a waiting broker asks several times a second
	state    atomic.Pointer[state]
	caughtUp atomic.Bool
	writing  chan struct{} // held from the translation of a write until the tree shows it

	writes  atomic.Int64
	refused atomic.Int64
}

type state struct {
	tree    *znodes.Tree
	history []int64 // the zxids of the latest trees, ending with this one. Later states append to the same array.
	applied time.Time
	changed chan struct{} // closed when the state is replaced
}

// New returns a Backend. It must be subscribed before the node applies its first image.
func New(o Options) *Backend {
	b := &Backend{o: o, limiter: loggers.NewLimiter(logBurst, logPerSecond), writing: make(chan struct{}, 1)}
	b.denials = loggers.NewLimiter(1, 1/time.Minute.Seconds())
	b.state.Store(&state{tree: znodes.NewTree(o.ClusterID, o.Chroot), changed: make(chan struct{})})
	return b
}

// Apply advances the tree.
func (b *Backend) Apply(img *image.Image, delta *image.Delta) {
	old := b.state.Load()
	tree := old.tree.Next(img, delta, b.o.Voters(img), !b.checkCaughtUp(old.tree))
	history := append(old.history[max(0, len(old.history)-maxHistory):], tree.Zxid())
	b.state.Store(&state{tree: tree, history: history, applied: b.o.Clock.Now(), changed: make(chan struct{})})
	b.checkCaughtUp(tree)
	close(old.changed)
}

func (b *Backend) checkCaughtUp(tree *znodes.Tree) bool {
	if at := tree.Image().Provenance; !b.caughtUp.Load() && b.o.CaughtUp(at.Offset, at.Epoch) {
		b.caughtUp.Store(true)
	}
	return b.caughtUp.Load()
}

// current returns the state, or nil if it is too old to serve.
func (b *Backend) current() *state {
	if !b.checkCaughtUp(b.state.Load().tree) {
		return nil
	}
	s := b.state.Load() // the first may be older than the tree that caught up
	if !b.o.HasLeader() && b.o.Clock.Now().Sub(s.applied) > maxIsolation {
		return nil
	}
	return s
}

// Serving reports whether clients are served.
func (b *Backend) Serving() bool { return b.current() != nil }

// Writes counts the changes that clients have made, and the writes that were refused with a reason.
func (b *Backend) Writes() (committed, refused int64) { return b.writes.Load(), b.refused.Load() }

// Changed implements zookeeper.Backend.
func (b *Backend) Changed() <-chan struct{} { return b.state.Load().changed }

// Open implements zookeeper.Backend.
func (b *Backend) Open(client zookeeper.Client) zookeeper.Session {
	return &session{
		b:        b,
		remote:   client.Remote,
		lastZxid: client.LastZxid,
		state:    znodes.Session{Resumed: client.Resumed},
		who:      acl.Subject{Principal: principal.Anonymous(), Host: client.Remote.Addr().Unmap().WithZone("")},
	}
}

func (b *Backend) warn(message string, client netip.AddrPort, args ...any) {
	dropped, ok := b.limiter.Admit(b.o.Clock.Now())
	if !ok {
		return
	}
	if dropped > 0 {
		args = append(args, "similar_lines_left_out", dropped)
	}
	b.o.Logger.Warn(message, append([]any{"client", client.String()}, args...)...)
}
