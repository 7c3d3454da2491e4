package network

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
	"weir/internal/node/measure/traffic/meter"
	"weir/internal/node/network/accesslog"
	"weir/internal/node/quota"
)

const (
	// maxPending is how many answers of one connection may be owed at once (rule 7 of the architecture).
	maxPending = 64
	// maxPendingSyncs replaces it once one of them has waited for an fsync. librdkafka sends a request for each batch, so the limit
	// decides how many batches share an fsync.
	maxPendingSyncs = 512
	// sendfileMin is the smallest region worth a system call of its own.
	sendfileMin = 32 << 10
	// The default of WriteTimeout lies between these. The longest stands for never.
	shortestWriteTimeout, longestWriteTimeout = time.Minute, 10 * 365 * 24 * time.Hour
	// defaultLoginTimeout is the longest that Kafka's clients try to set up a connection (socket.connection.setup.timeout.max.ms).
	defaultLoginTimeout = 30 * time.Second
	// The default of MaxHalfOpen lies between these. It should exceed most rushes, because nodes wait at it too.
	fewestHalfOpen, mostHalfOpen = 4096, 32768
)

// Listener says where to accept connections.
type Listener struct {
	Name string // as in the listeners key: PLAINTEXT, CONTROLLER, …
	Host string // empty: every address, IPv4 and IPv6; brackets around an IPv6 address are optional
	Port int    // 0: a free one, see Server.Addr
	// MaxConnections is listener.name.NAME.max.connections; 0 means no limit of its own.
	MaxConnections int
	// MaxCreationRate is listener.name.NAME.max.connection.creation.rate, per second; 0 means no limit of its own.
	MaxCreationRate int
	Security        Security
}

// Limits are Kafka's limits on connections, which can change while the server runs. Zero means no limit.
type Limits struct {
	MaxConnections      int            // max.connections
	MaxConnectionsPerIP int            // max.connections.per.ip; with overrides, 0 means that nobody else gets in
	PerIPOverrides      map[string]int // max.connections.per.ip.overrides: address → limit; read only once given
	MaxCreationRate     int            // max.connection.creation.rate, per second
}

// Options make a Server.
type Options struct {
	Listeners []Listener
	// InterBroker is the name of the listener that brokers use among themselves. With more than one listener, its
	// connections are accepted beyond MaxConnections, at the cost of the longest unused connection of another.
	// It is empty for a controller's listeners.
	InterBroker string
	Handler     Handler
	Logger      *slog.Logger
	Clock       clock.Clock
	Limits      Limits
	// AccessLog records logins. It may be nil.
	AccessLog *accesslog.Log
	// Traffic counts the requests of each client. It may be nil.
	Traffic *meter.Recorder
	// MaxSockets is the server's share of the open file limit. It caps every MaxConnections; 0 means no cap.
	MaxSockets int
	// Usage counts the connections of each address, and is told when one has to wait. It may be nil.
	Usage *limit.Limit
	// ServesNodes reports whether other nodes connect to a listener. They get in even if it is full; see overflow.
	// Nil means that none does.
	ServesNodes func(listener string) bool
	// ConnectionRate returns the connection_creation_rate quota of an address (KIP-612). Nil means no quotas.
	ConnectionRate func(netip.Addr) (perSecond float64, limited bool)
	// QuotaWindow is the time over which that rate is measured; zero: 11 samples of a second.
	QuotaWindow quota.Window
	// IdleTimeout is connections.max.idle.ms; 0 or less: never.
	IdleTimeout time.Duration
	// MaxRequestBytes is socket.request.max.bytes.
	MaxRequestBytes int32
	// QueuedMaxBytes is queued.max.request.bytes; 0 or less: a share of the memory there is.
	QueuedMaxBytes int64
	// SendBuffer and ReceiveBuffer are socket.send.buffer.bytes and socket.receive.buffer.bytes; 0 or less: the
	// system's choice.
	SendBuffer, ReceiveBuffer int
	// WriteTimeout is how long a peer may take to accept the next writeChunk bytes of a response; 0: as IdleTimeout.
	WriteTimeout time.Duration
	// LoginTimeout is how long the TLS handshake and the SASL login may take together; 0: 30 s.
	LoginTimeout time.Duration
	// MaxHalfOpen is how many connections of one listener may be unauthenticated; 0: as many as the memory allows.
	MaxHalfOpen int
}

func (o *Options) validate() error {
	switch {
	case len(o.Listeners) == 0:
		return errors.New("network: no listeners")
	case o.Handler == nil || o.Logger == nil || o.Clock == nil:
		return errors.New("network: Handler, Logger and Clock are needed")
	case o.MaxRequestBytes <= 0:
		return fmt.Errorf("network: socket.request.max.bytes is %d", o.MaxRequestBytes)
	}
	names := map[string]bool{}
	for _, l := range o.Listeners {
		if names[l.Name] {
			return fmt.Errorf("network: two listeners named %s", l.Name)
		}
		names[l.Name] = true
	}
	if o.WriteTimeout == 0 {
		o.WriteTimeout = chooseWriteTimeout(o.IdleTimeout)
	}
	if o.QuotaWindow == (quota.Window{}) {
		o.QuotaWindow = quota.Window{Samples: 11, SampleMs: 1000}
	}
	if o.LoginTimeout == 0 {
		o.LoginTimeout = defaultLoginTimeout
	}
	if o.MaxHalfOpen == 0 {
		o.MaxHalfOpen = int(min(max(DefaultBudget()/loginAllowance, fewestHalfOpen), mostHalfOpen))
	}
	return nil
}

// chooseWriteTimeout gives a client that does not read at least as long as one that does not ask, as Kafka does.
func chooseWriteTimeout(idle time.Duration) time.Duration {
	if idle <= 0 || idle > longestWriteTimeout {
		return longestWriteTimeout
	}
	return max(idle+idle/15, shortestWriteTimeout) // armWrite may give a sixteenth less
}
