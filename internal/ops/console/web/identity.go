package web

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/security/principal"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/client"
)

// clientIdleTimeout is how long an unused Kafka client stays open. Once it is closed, the identity causes no load.
const clientIdleTimeout = 15 * time.Second

// ErrClosed is returned for work that begins after sign-out or shutdown.
var ErrClosed = errors.New("the session has ended")

// Access says how an identity reaches the cluster.
type Access struct {
	Principal  string   // for the page header and the audit log
	Groups     []string // those that the brokers reported at sign-in
	Bootstrap  string
	ConfigFile string // what equivalent commands pass as --command-config; "" for none
	Properties client.Properties
	Login      sasl.Mechanism // of a user who signed in; otherwise nil
	Buffers    *batch.Pool    // shared by all identities

	Brokers, Seeds []string // the addresses at which a login can be checked

	rights  *client.Rights              // set by NewIdentity
	options []kgo.Opt                   // of every client; set by WatchLogin
	observe func(string, kmsg.Response) // set by OpenObserved
}

// Identity holds everything that was obtained with one set of credentials. Identities share nothing.
type Identity struct {
	access Access
	logger *slog.Logger
	ctx    context.Context
	cancel context.CancelFunc
	active sync.WaitGroup // requests and background work

	background atomic.Int32 // calls of Go in progress

	login      *login // nil without sign-in
	revoked    atomic.Bool
	connected  context.Context // outlasts ctx while background work cleans up, unless the login is revoked
	disconnect context.CancelFunc

	mu     sync.Mutex
	client *client.Client // nil while idle
	users  int
	idle   *time.Timer
	state  map[any]any
	cache  map[string]*cacheEntry
	drafts []*draft // oldest first
}

// NewIdentity returns an identity that connects on first use. Close it.
func NewIdentity(a Access, logger *slog.Logger) *Identity {
	id := &Identity{access: a, logger: logger, state: map[any]any{}, cache: map[string]*cacheEntry{}}
	id.ctx, id.cancel = context.WithCancel(context.Background())
	id.connected, id.disconnect = context.WithCancel(context.Background())
	id.access.rights = client.NewRights(id.Go)
	return id
}

// Principal returns who the viewer is.
func (id *Identity) Principal() string { return id.access.Principal }

// Groups returns the groups that the viewer had at sign-in.
func (id *Identity) Groups() []string { return id.access.Groups }

// User returns the name by which brokers know the viewer, or "" if they derive it from a token, ticket or certificate.
func (id *Identity) User() string {
	switch a := id.access; {
	case a.Principal == "":
		return principal.Anonymous().Name
	case a.Login == nil && a.Principal == a.ConfigFile, a.Login != nil && a.Login.Name() == "OAUTHBEARER":
		return ""
	default:
		return a.Principal
	}
}

// Bootstrap returns the cluster's address.
func (id *Identity) Bootstrap() string { return id.access.Bootstrap }

// Open returns a separate client with the same rights, to consume or produce with. The caller closes it.
func (id *Identity) Open(more ...kgo.Opt) (*client.Client, error) { return id.access.Open(more...) }

// OpenObserved is Open with client.Options.Observe.
func (id *Identity) OpenObserved(observe func(string, kmsg.Response), more ...kgo.Opt) (*client.Client, error) {
	access := id.access
	access.observe = observe
	return access.Open(more...)
}

// OpenForJob returns a client that withholds nothing, so that one broker's report cannot end a long change.
func (id *Identity) OpenForJob() (*client.Client, error) {
	access := id.access
	access.rights = nil
	return access.Open()
}

// Open returns a client, which the caller closes.
func (a Access) Open(more ...kgo.Opt) (*client.Client, error) {
	o := client.Options{
		Bootstrap: a.Bootstrap, Name: traffic.ConsoleClientID, Login: a.Login, Rights: a.rights, Buffers: a.Buffers,
		Observe: a.observe,
	}
	opts := slices.Concat([]kgo.Opt{kgo.DisableClientMetrics()}, a.options, more)
	return client.Open(o, maps.Clone(a.Properties), opts...)
}

// Go runs work that outlives a request. The context ends on sign-out and shutdown. Work that polls must return
// by itself soon after the last page has asked for its results.
func (id *Identity) Go(work func(ctx context.Context, c *client.Client)) error {
	c, release, err := id.acquire()
	if err != nil {
		return err
	}
	id.background.Add(1)
	go func() {
		defer release()
		defer id.background.Add(-1)
		defer func() { // as net/http does for handlers: the console may share its process with a broker
			if v := recover(); v != nil {
				id.logger.Error("background work of the console panicked", "panic", v, "stack", string(debug.Stack()))
			}
		}()
		work(id.ctx, c)
	}()
	return nil
}

// Working reports whether work that Go has started is still running.
func (id *Identity) Working() bool { return id.background.Load() > 0 }

func (id *Identity) isInUse() bool {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.client != nil || id.users > 0
}

type stateKey[T any] struct{}

// State returns the identity's one value of type T, such as a history for a chart, and creates it on first use.
// Requests use it concurrently, so T needs its own lock.
func State[T any](id *Identity, create func() *T) *T {
	id.mu.Lock()
	found, ok := id.state[stateKey[T]{}]
	id.mu.Unlock()
	if ok {
		return found.(*T)
	}
	created := create()
	id.mu.Lock()
	defer id.mu.Unlock()
	if found, ok := id.state[stateKey[T]{}]; ok {
		return found.(*T)
	}
	id.state[stateKey[T]{}] = created
	return created
}

func (id *Identity) acquire() (c *client.Client, release func(), err error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	if id.ctx.Err() != nil {
		return nil, nil, ErrClosed
	}
	if id.client == nil {
		if id.client, err = id.Open(); err != nil {
			return nil, nil, err
		}
	}
	if id.idle != nil {
		id.idle.Stop()
	}
	id.users++
	id.active.Add(1)
	return id.client, id.release, nil
}

func (id *Identity) release() {
	defer id.active.Done()
	id.mu.Lock()
	defer id.mu.Unlock()
	if id.users--; id.users == 0 && id.ctx.Err() == nil {
		id.idle = time.AfterFunc(clientIdleTimeout, id.closeIdleClient)
	}
}

func (id *Identity) closeIdleClient() {
	id.mu.Lock()
	c := id.client
	if id.users > 0 || c == nil {
		id.mu.Unlock()
		return
	}
	id.client = nil
	clear(id.cache)
	id.mu.Unlock()
	c.Close()
}

// Close ends the identity's requests and background work, waits for them, and closes its connections.
func (id *Identity) Close() {
	id.mu.Lock()
	id.cancel()
	if id.idle != nil {
		id.idle.Stop()
	}
	c := id.client
	id.client = nil
	id.mu.Unlock()
	if c != nil {
		c.Close() // first, because it also fails requests that wait for a frozen broker
	}
	id.active.Wait()
	id.disconnect()
}
