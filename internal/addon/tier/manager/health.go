package manager

import (
	"context"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/wake"
)

// health is what the last probe or upload has shown of the store.
type health struct {
	probing   bool
	down      bool
	nextTrial time.Time // of an upload while it is down
	successes int       // lets a probe see that an upload has overtaken it
}

// suspectStore probes the store until it works.
func (m *Manager) suspectStore(ctx context.Context) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := &m.mu.health
	if h.probing {
		return
	}
	h.probing = true
	successes := h.successes
	m.start(func() {
		for r := (retry{}); m.probe(ctx, successes); {
			m.postpone(&r, m.o.Backoff, m.o.MaxBackoff)
			clock.Sleep(ctx, m.o.Clock, r.at.Sub(m.o.Clock.Now()))
		}
	})
}

// probe reports whether another one is needed.
func (m *Manager) probe(ctx context.Context, successes int) bool {
	probing, cancel := clock.WithTimeout(ctx, m.o.Clock, min(m.o.StoreTimeout, m.reportDelay()))
	err := m.o.Archive.Probe(probing)
	cancel()
	m.mu.Lock()
	defer m.mu.Unlock()
	h := &m.mu.health
	current := ctx.Err() == nil && h.successes == successes
	if current {
		m.setStoreErrorLocked(err)
	}
	h.probing = current && err != nil
	return h.probing
}

func (m *Manager) setStoreError(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setStoreErrorLocked(err)
}

func (m *Manager) setStoreErrorLocked(err error) {
	h := &m.mu.health
	if err != nil {
		h.down = true
		notice.Report(m.o.Logger, notice.RemoteStoreUnusable, m.o.Store, "err", err)
		return
	}
	if h.successes++; h.down {
		h.down = false
		notice.Forget(m.o.Logger, notice.RemoteStoreUnusable, m.o.Store)
		m.o.Logger.Info("the store of tiered storage works again", "store", m.o.Store)
		wake.Signal(m.wake)
	}
}
