package limit

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// Set holds the limits of one node. It is safe for concurrent use.
type Set struct {
	now    func() time.Time
	logger *slog.Logger

	mu     sync.Mutex
	limits map[string]*Limit
}

// NewSet returns an empty set whose limits log their warnings to logger.
func NewSet(now func() time.Time, logger *slog.Logger) *Set {
	return &Set{now: now, logger: logger, limits: map[string]*Limit{}}
}

// Register returns the limit named spec.Name, and creates it on the first call. On a nil Set it returns a new limit that is
// enforced, but neither logged nor listed.
func (s *Set) Register(spec Spec) *Limit {
	l := &Limit{set: s, spec: spec, holders: map[string]int64{}}
	if s == nil {
		return l
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if known, ok := s.limits[spec.Name]; ok {
		return known
	}
	s.limits[spec.Name] = l
	return l
}

// Limits returns the registered limits, sorted by name.
func (s *Set) Limits() []*Limit {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.limits), func(a, b *Limit) int { return strings.Compare(a.spec.Name, b.spec.Name) })
}
