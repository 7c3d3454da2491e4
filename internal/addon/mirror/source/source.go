// Package source is a mirror's client of the cluster that it copies from: any Kafka since 0.11.
//
// A [Client] finds the brokers through the bootstrap addresses. Each new connection asks for the cluster id before it carries
// anything else, so a name that comes to lead to another cluster, or to this one, is refused. A [Conn] never reconnects, because
// a broker may have lost records between two connections and its user must know.
//
// The package waits only through its clock and opens no socket itself; package connect has the [Dialer] of a real node.
package source

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/node/metadata/mirror"
)

// Conn is one connection to a broker of the source. After Do has returned an error, its user closes it.
type Conn interface {
	// Do sends req at the newest version that both sides know, and not above req's own unless that is 0. It does not change req.
	// The response carries its version.
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	// MaxVersion returns the newest version of an API that both sides know, or -1.
	MaxVersion(key kmsg.Key) int16
	Close()
}

// Endpoint says what to connect to.
type Endpoint struct {
	Address string // host:port
	// Bulk marks a connection for fetches. It has one user, and the bytes of a response are valid until the next Do.
	Bulk bool
}

// Dialer opens a connection, including TLS and the login.
type Dialer func(ctx context.Context, to Endpoint) (Conn, error)

// Options configures a Client.
type Options struct {
	Bootstrap []string // host:port
	Dial      Dialer
	// ClusterID is the source's. If it is empty, the Client keeps to the first one that it sees.
	ClusterID string
	// OwnClusterID is the destination's.
	OwnClusterID string
	// Timeout bounds the opening of one connection, and each request of the Client's own methods.
	Timeout time.Duration
	Clock   clock.Clock
}

// Errors that a retry does not fix.
var (
	ErrSelf         = errors.New("the source is this cluster itself")
	ErrOtherCluster = errors.New("the source's address leads to another cluster")
	ErrTooOld       = errors.New("the source is older than Kafka 0.11")
	ErrTLS          = errors.New("TLS with the source failed")
	ErrLogin        = errors.New("the login at the source failed")
	ErrSettings     = errors.New("the source's client properties are not usable")
)

// Classify returns the cause that stands for an error of this package.
func Classify(err error) mirror.Cause {
	switch {
	case errors.Is(err, ErrSelf):
		return mirror.SameCluster
	case errors.Is(err, ErrOtherCluster):
		return mirror.WrongSource
	case errors.Is(err, ErrTooOld):
		return mirror.TooOld
	case errors.Is(err, ErrTLS):
		return mirror.TLSFailed
	case errors.Is(err, ErrLogin):
		return mirror.LoginFailed
	case errors.Is(err, ErrSettings):
		return mirror.BadLink
	}
	return mirror.Unreachable
}

var errClosed = errors.New("the client of the source is closed")

// The versions of Kafka 0.11: the first with transactions, and the first that can ask for a topic without creating it.
const (
	minFetch    = 4
	minMetadata = 4
)

const maxText = 300

// Text makes a string from the source safe to log and to show.
func Text(s string) string { return escape.Truncated(s, maxText) }

// Call sends req on conn and waits at most timeout for the response.
func Call(ctx context.Context, c clock.Clock, timeout time.Duration, conn Conn, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := clock.WithTimeout(ctx, c, timeout)
	defer cancel()
	res, err := conn.Do(ctx, req)
	if err == nil && res.Key() != req.Key() {
		return nil, fmt.Errorf("the source responded to %s with %s", kmsg.NameForKey(req.Key()), kmsg.NameForKey(res.Key()))
	}
	return res, err
}

// maxThrottle bounds how long a source can make its client wait with one response.
const maxThrottle = 5 * time.Minute

// Throttle returns how long the source's quota asks the client to wait after res (KIP-219). Older brokers delay the response instead.
func Throttle(res kmsg.Response) time.Duration {
	if t, ok := res.(kmsg.ThrottleResponse); ok {
		if ms, after := t.Throttle(); after && ms > 0 {
			return min(time.Duration(ms)*time.Millisecond, maxThrottle)
		}
	}
	return 0
}
