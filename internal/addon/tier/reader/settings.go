package reader

import (
	"time"

	"weir/internal/common/config"
	"weir/internal/node/quota"
)

// settings are the values of one configuration.
type settings struct {
	source         *config.Effective
	workers        int
	maxPending     int
	bytesPerSecond int64
}

// settings returns the current ones. mu is held.
func (r *Reader) settings() *settings {
	if e := r.o.Config(); e != r.current.source {
		r.current = settings{
			source:         e,
			workers:        int(e.Int("remote.log.reader.threads")),
			maxPending:     int(e.Int("remote.log.reader.max.pending.tasks")),
			bytesPerSecond: e.Long("remote.log.manager.fetch.max.bytes.per.second"),
		}
	}
	return &r.current
}

func newFetchRate(e *config.Effective) *quota.Rate {
	return quota.NewRate(int(e.Int("remote.log.manager.fetch.quota.window.num")), 1000*int64(e.Int("remote.log.manager.fetch.quota.window.size.seconds")))
}

// MaxWait returns how long a fetch waits for the store.
func (r *Reader) MaxWait() time.Duration { return r.o.Config().Millis("remote.fetch.max.wait.ms") }

// LookupTimeout returns how long a lookup waits for the store, unless its request says so.
func (r *Reader) LookupTimeout() time.Duration {
	return r.o.Config().Millis("remote.list.offsets.request.timeout.ms")
}
