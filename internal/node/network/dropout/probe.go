package dropout

import (
	"context"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
)

const (
	probeInterval = 200 * time.Millisecond
	probeTimeout  = 10 * time.Second
	redialBackoff = time.Second
	idleTimeout   = 10 * time.Second
)

// Conn is a connection of the Watch's own.
type Conn interface {
	// Brokers requests the addresses of the cluster's live brokers.
	Brokers(ctx context.Context) ([]string, error)
	Close()
}

// listing is a server's response to a probe.
type listing struct {
	askedAt, at time.Time
	brokers     []string // a broker that has just started lists none
}

func (l listing) omits(suspect *server) bool {
	return l.askedAt.After(suspect.suspectedAt) && len(l.brokers) > 0 && !slices.Contains(l.brokers, suspect.address)
}

// probe is a task with one connection to a server.
type probe struct {
	wake chan struct{}
	stop context.CancelFunc

	// Guarded by Watch.mu.
	askedAt time.Time
	pending bool
}

func (p *probe) isResponsive(now time.Time) bool { return !p.pending || now.Sub(p.askedAt) < headStart }

// askLocked requests a new listing from a server, unless it has just done so.
func (w *Watch) askLocked(s *server, now time.Time) {
	if s.probe == nil {
		ctx, stop := context.WithCancel(w.life)
		p := &probe{wake: make(chan struct{}, 1), stop: stop}
		s.probe = p
		w.work.Go(w.o.Clock, func() {
			defer stop()
			// A failure only withholds a listing. The client reports the failures of its own requests.
			if err := w.runProbe(ctx, s, p); err != nil {
				clock.Sleep(ctx, w.o.Clock, redialBackoff)
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			if s.probe == p {
				s.probe = nil
			}
		})
	}
	if p := s.probe; !p.pending && now.Sub(p.askedAt) >= probeInterval {
		p.askedAt, p.pending = now, true
		wake.Signal(p.wake)
	}
}

// runProbe returns when the connection has failed or is no longer needed.
func (w *Watch) runProbe(ctx context.Context, s *server, p *probe) error {
	opening, cancel := clock.WithTimeout(ctx, w.o.Clock, probeTimeout)
	conn, err := w.o.Open(opening, s.address)
	if cancel(); err != nil {
		return err
	}
	defer conn.Close()
	for {
		idle, stop := clock.After(w.o.Clock, idleTimeout)
		asked := clock.Select(ctx, w.o.Clock, p.wake, idle, nil) == p.wake
		if stop(); !asked {
			return nil
		}
		asking, cancel := clock.WithTimeout(ctx, w.o.Clock, probeTimeout)
		brokers, err := conn.Brokers(asking)
		if cancel(); err != nil {
			return err
		}
		w.mu.Lock()
		s.last, p.pending = listing{p.askedAt, w.o.Clock.Now(), brokers}, false
		w.mu.Unlock()
	}
}
