// Package service keeps a schema registry's state in the topic _schemas.
//
// Every broker with a registry reads the topic as a consumer and serves reads from memory. The partition's leader is the only
// writer, and the others forward writes to it over HTTP. It decides each write on the state at the end of its log and appends
// in the same leader epoch, so a deposed leader commits nothing. Only committed records reach the state.
package service

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/registry"
	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
	"weir/internal/node/network/peer"
	"weir/internal/node/replication/partition"
)

const (
	// operationTimeout outlasts an election, and ends before clients give up.
	operationTimeout = 10 * time.Second
	// requestTimeout is for requests that a broker responds to from memory.
	requestTimeout = 2 * time.Second

	firstPause, longestPause = 5 * time.Millisecond, 100 * time.Millisecond
)

// Options are the parts of the broker that the service uses.
type Options struct {
	NodeID int32
	Images interface {
		Image() *image.Image
		WaitFor(context.Context, func(*image.Image) bool) *image.Image
	}
	Controller interface {
		Do(context.Context, kmsg.Request) (kmsg.Response, error)
		CatchUp(context.Context) error
	}
	Groups interface {
		Partition(group string) int32
		Describe(ctx context.Context, group string, version int16) kmsg.DescribeGroupsResponseGroup
	}
	Replica func(topic uuid.UUID, partition int32) (*partition.Replica, error)
	Config  func() *config.Effective
	// CreateTopic starts to create the topic with TopicConfigs.
	CreateTopic func()
	// Connect reaches a broker. This one need only serve Fetch and ListOffsets.
	Connect func(node int32) coordinator.Node
	// InterBroker names the listener that Connect uses.
	InterBroker string
	// RoundTrip sends a request to another broker's registry.
	RoundTrip func(*http.Request) (*http.Response, error)
	Buffers   *batch.Pool
	Clock     clock.Clock
	Logger    *slog.Logger
}

// Service implements rest.Store.
type Service struct {
	o        Options
	view     atomic.Pointer[view] // only the reader replaces it
	writing  chan struct{}        // holds a token while no write runs
	catchUps catchUps

	forwarding chan struct{} // holds a token for each connection to the leader that is free

	repairedStart int64 // the log start at the last repair; only inspections use it

	mu struct {
		sync.Mutex
		nodes   map[int32]coordinator.Node // nil once Run has ended
		readErr error                      // of the last fetch
		problem string                     // of the last inspection
	}
}

// New returns a service that has read nothing. Requests wait until Run has loaded the topic.
func New(o Options) *Service {
	s := &Service{o: o, writing: newTurns(1), forwarding: newTurns(network.RegistryForwards)}
	s.view.Store(&view{replaced: make(chan struct{})})
	s.catchUps.wanted = make(chan struct{}, 1)
	s.mu.nodes = map[int32]coordinator.Node{}
	return s
}

// Run follows the topic until ctx ends. The image must be current, or an existing topic would look like an empty registry.
func (s *Service) Run(ctx context.Context) {
	var tasks clock.WaitGroup
	tasks.Go(s.o.Clock, func() { s.runInspections(ctx) })
	tasks.Go(s.o.Clock, func() { s.runDeclarations(ctx) })
	s.Follow(ctx)
	tasks.Wait(s.o.Clock)
}

// Follow is Run for a broker that serves no registry: it only reads.
func (s *Service) Follow(ctx context.Context) {
	var tasks clock.WaitGroup
	tasks.Go(s.o.Clock, func() { s.runCatchUps(ctx) })
	s.runReader(ctx)
	s.mu.Lock()
	nodes := s.mu.nodes
	s.mu.nodes = nil
	s.mu.Unlock()
	peer.CloseAll(nodes)
	tasks.Wait(s.o.Clock)
}

// Status is what metrics and the doctor show.
type Status struct {
	registry.Stats
	Loaded, Leader, Mirror bool
	Offset                 int64  // the next to read
	Problem                string // why reads are stale or writes are refused, or what the topic has lost
}

// Status does not block. Its Problem may be a few seconds old.
func (s *Service) Status() Status {
	img, v := s.o.Images.Image(), s.view.Load()
	status := Status{Loaded: v.state != nil, Leader: leadershipOf(img).node == s.o.NodeID, Mirror: isMirror(img), Offset: v.next}
	if status.Loaded {
		status.Stats = v.state.Stats()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	status.Problem = cmp.Or(s.mu.problem, v.loss)
	return status
}

// retry calls attempt until it succeeds, returns a *registry.Error, or ctx ends. It returns the last error.
func (s *Service) retry(ctx context.Context, attempt func() error) error {
	var pause backoff.Delay[time.Duration]
	for {
		err := attempt()
		if err == nil || errors.As(err, new(*registry.Error)) {
			return err
		}
		if clock.Sleep(ctx, s.o.Clock, pause.Next(firstPause, longestPause)); ctx.Err() != nil {
			return err
		}
	}
}

// withCode gives a code to an error that has none.
func withCode(code registry.Code, err error) error {
	if err == nil || errors.As(err, new(*registry.Error)) {
		return err
	}
	return registry.Errorf(code, "The schema registry is not available: %v", err)
}
