package backup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"weir/internal/addon/backup"
)

type metrics struct {
	interval time.Duration

	mu sync.Mutex
	// newest is the time of the newest complete point, or else of the start.
	newest     time.Time
	bytes      int64
	heldPoints int
	failedRuns int
}

func (m *metrics) notePoint(p backup.Summary) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !p.Incomplete {
		m.newest = p.Time
		m.bytes = p.Bytes
	}
}

func (m *metrics) countRun(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		m.failedRuns++
	}
}

func (m *metrics) setHeld(points int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.heldPoints = points
}

func (m *metrics) format() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	const form = "# HELP %[1]s %[3]s\n# TYPE %[1]s %[2]s\n%[1]s %[4]v\n"
	return fmt.Sprintf(form, "weir_backup_newest_point_age_seconds", "gauge",
		"Age of the newest complete point, or of this process if there is none.", time.Since(m.newest).Seconds()) +
		fmt.Sprintf(form, "weir_backup_newest_point_bytes", "gauge",
			"Size of the records in the newest complete point.", m.bytes) +
		fmt.Sprintf(form, "weir_backup_interval_seconds", "gauge", "The value of --every.", m.interval.Seconds()) +
		fmt.Sprintf(form, "weir_backup_held_points", "gauge",
			"Points that do not expire, because the cluster has lost most of its records.", m.heldPoints) +
		fmt.Sprintf(form, "weir_backup_failed_runs_total", "counter",
			"Runs that failed or wrote an incomplete point.", m.failedRuns)
}

// serveMetrics begins with the stored points, so that a restart does not hide their age.
func (s *session) serveMetrics(ctx context.Context) (*http.Server, error) {
	listed, err := s.repository.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range listed {
		if l.Damage == nil {
			s.metrics.notePoint(l.Summary)
		}
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", s.o.MetricsListener)
	if err != nil {
		return nil, fmt.Errorf("--metrics-listener: %w", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		fmt.Fprint(w, s.metrics.format())
	})
	const timeout = 30 * time.Second
	server := &http.Server{Handler: mux, ReadTimeout: timeout, WriteTimeout: timeout, MaxHeaderBytes: 16 << 10}
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			s.Errorf("--metrics-listener: %v", err)
		}
	}()
	return server, nil
}
