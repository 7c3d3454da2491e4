package serve

import (
	"context"
	"sync"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
)

const (
	// responseBytes is the most that a response usually has.
	responseBytes = fullBytes + backup.ChunkBytes
	gateInterval  = 5 * time.Millisecond
)

// gate admits responses while the brokers have room for them, and the rate allows it.
type gate struct {
	mu      sync.Mutex
	pacer   restoreplan.Pacer
	room    int64
	sent    int64 // since the room was set
	reading int64 // responses that are admitted, and whose size is not known yet
}

// Allow sets how many more bytes the brokers' disks can take, as just measured. Fetches get no records beyond that.
func (s *Server) Allow(room int64) {
	g := &s.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.room = room - g.sent // the latest responses may not have reached the disks yet
	g.sent = 0
}

// IsReading reports whether a response waits for the store.
func (s *Server) IsReading() bool {
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	return s.gate.reading > 0
}

// await reports whether a response was admitted within maxWait. If so, the caller must call settle.
func (g *gate) await(ctx context.Context) bool {
	deadline := time.Now().Add(maxWait)
	for ctx.Err() == nil && time.Now().Before(deadline) {
		admitted := g.admit()
		if admitted {
			return true
		}
		time.Sleep(gateInterval)
	}
	return false
}

func (g *gate) admit() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.sent+g.reading*responseBytes >= g.room || g.pacer.Delay(time.Now()) > 0 {
		return false
	}
	g.reading++
	g.pacer.Charge(time.Now(), responseBytes)
	return true
}

// settle replaces the estimate for a response with its size.
func (g *gate) settle(reads []read) {
	var size int64
	for _, r := range reads {
		size += int64(len(r.row.Bytes))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reading--
	g.sent += size
	g.pacer.Charge(time.Now(), size-responseBytes)
}
