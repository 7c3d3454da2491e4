package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

// hintDelay is how long a tool waits in silence.
const hintDelay = 3 * time.Second

// waitReporter says, once for each cause, why a tool is waiting.
type waitReporter struct {
	env       Command // nil for no hints
	doctor    bool    // see Options.Doctor
	fetchWait time.Duration
	served    atomic.Bool // a node has responded to a request that needs a login

	mu      sync.Mutex
	printed map[string]bool
	pending map[requestKind]*pendingRequests
	closed  bool
}

type requestKind struct {
	host string
	port int32
	key  kmsg.Key
}

type pendingRequests struct {
	count int
	timer *time.Timer
}

func newWaitReporter(e Command, props Properties) *waitReporter {
	return &waitReporter{
		env: e, fetchWait: props.Duration("fetch.max.wait.ms", time.Second),
		printed: map[string]bool{}, pending: map[requestKind]*pendingRequests{},
	}
}

// referToDoctor returns the end of a hint, or "" if the doctor is the tool that prints it.
func (w *waitReporter) referToDoctor(what string) string {
	if w.doctor {
		return ""
	}
	return "; weir doctor " + what
}

func (w *waitReporter) hint(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if text := fmt.Sprintf(format, args...); w.env != nil && !w.closed && !w.printed[text] {
		w.printed[text] = true
		w.env.Hint("%s", text)
	}
}

// HintOnce prints a hint once, if the client belongs to a command.
func (c *Client) HintOnce(format string, args ...any) { c.waits.hint(format, args...) }

func (w *waitReporter) hintSilence(address string) {
	w.hint("waiting for %s, which does not respond: the node may be starting, frozen or unreachable", address)
}

// hintMisrouted runs when a broker refuses a connection that was meant for another, which the library reports only as a dead
// connection. Returning the error keeps the seeds.
func (w *waitReporter) hintMisrouted() ([]string, error) {
	w.hint("the advertised address of a broker leads to another node%s", w.referToDoctor("shows which"))
	return nil, kerr.RebootstrapRequired
}

func (w *waitReporter) hintRequest(kind requestKind) {
	switch address := hostPort(kind.host, kind.port); kind.key {
	case kmsg.ApiVersions:
		w.hintSilence(address)
	case kmsg.JoinGroup, kmsg.SyncGroup:
		w.hint("waiting for the group to rebalance; a member that was killed delays this until its session times out")
	default:
		w.hint("waiting for the response of %s to a %s request%s",
			address, kind.key.Name(), w.referToDoctor("examines the cluster"))
	}
}

// delay allows for the time that brokers hold a request on purpose.
func (w *waitReporter) delay(key kmsg.Key) time.Duration {
	switch key {
	case kmsg.Fetch, kmsg.ShareFetch:
		return hintDelay + w.fetchWait
	case kmsg.JoinGroup:
		return 2 * hintDelay // a new group waits three seconds by default
	default:
		return hintDelay
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (w *waitReporter) OnBrokerWrite(b kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	w.track(requestKind{b.Host, b.Port, kmsg.Key(key)}, 1)
}

// OnBrokerE2E implements kgo.HookBrokerE2E, which follows every write.
func (w *waitReporter) OnBrokerE2E(b kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if k := kmsg.Key(key); e2e.Err() == nil && k != kmsg.ApiVersions && k != kmsg.SASLHandshake {
		w.served.Store(true)
	}
	w.track(requestKind{b.Host, b.Port, kmsg.Key(key)}, -1)
}

func (w *waitReporter) track(kind requestKind, change int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.pending[kind]
	if p == nil {
		p = &pendingRequests{timer: time.AfterFunc(w.delay(kind.key), func() { w.hintRequest(kind) })}
		w.pending[kind] = p
	}
	switch p.count = max(0, p.count+change); {
	case p.count == 0:
		p.timer.Stop()
	case change < 0 || p.count == 1:
		p.timer.Reset(w.delay(kind.key))
	}
}

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect. Requests that were queued on the connection get no OnBrokerE2E.
func (w *waitReporter) OnBrokerDisconnect(b kgo.BrokerMetadata, _ net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for kind, p := range w.pending {
		if kind.host == b.Host && kind.port == b.Port {
			p.count = 0
			p.timer.Stop()
		}
	}
}

func (w *waitReporter) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
}

// watchTopic explains a stall that the topic's state causes, until the client is closed. The client library retries in silence.
func (c *Client) watchTopic(topic string, stalled func() bool) {
	ctx := c.Context()
	for clock.WaitAtMost(ctx, clock.System{}, nil, hintDelay) {
		if stalled() {
			c.hintTopic(ctx, topic)
		}
	}
}

func (c *Client) hintTopic(ctx context.Context, topic string) {
	resp, err := c.Metadata(ctx, "listTopics", topic)
	if err != nil || len(resp.Topics) != 1 { // failed connections have hints of their own
		return
	}
	t := resp.Topics[0]
	if err := Refused(t.ErrorCode, nil); errors.Is(err, kerr.UnknownTopicOrPartition) {
		c.waits.hint("waiting for topic %s, which does not exist; weir topics --create makes it", topic)
	} else if err != nil {
		c.waits.hint("waiting for topic %s: %v", topic, err)
	}
	var offline []int32
	for _, p := range t.Partitions {
		if p.Leader < 0 {
			offline = append(offline, p.Partition)
		}
	}
	if offline != nil {
		c.waits.hint("%d of the %d partitions of %s have no leader, first %[3]s-%d%s",
			len(offline), len(t.Partitions), topic, slices.Min(offline), c.waits.referToDoctor("shows why"))
	}
}

// lacksCoordinator reports whether a member's error means that it cannot reach a coordinator.
func lacksCoordinator(err error) bool {
	return errors.As(err, new(*kgo.ErrGroupSession)) && (isCoordinatorChange(err) || errors.As(err, new(net.Error)))
}
