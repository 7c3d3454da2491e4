package rest

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"weir/internal/addon/registry"
)

// Auditor finds what the doctor reports about a registry's content. Its zero value is ready.
type Auditor struct {
	mu     sync.Mutex
	parses map[*registry.Version]bool // of the last state
}

// Audit completes a report. It parses each version once, and none after ctx has ended; the next call continues.
func (a *Auditor) Audit(ctx context.Context, s *registry.State, access registry.Access, health *registry.Health) {
	for _, subject := range s.Importing() {
		health.Importing.Add(cmp.Or(subject.String(), "the default context"), access(registry.DescribeConfig, subject))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	earlier := a.parses
	a.parses = map[*registry.Version]bool{}
	for v := range s.WithPrefix(registry.Subject{Name: registry.AnyContext}) {
		if v.Deleted {
			continue
		}
		parses, known := earlier[v]
		switch {
		case known:
			a.parses[v] = parses
		case ctx.Err() != nil:
			health.Unchecked++
			continue
		default:
			parses = a.parse(s, v)
		}
		if !parses {
			health.Unparsed.Add(fmt.Sprintf("%s version %d", v.Subject, v.Number), access(registry.Describe, v.Subject))
		}
	}
}

func (a *Auditor) parse(s *registry.State, v *registry.Version) bool {
	source, err := s.Source(v)
	if err != nil {
		return false // not remembered, because the missing reference may yet be imported
	}
	_, err = new(formats).Parse(v.Format(), source)
	a.parses[v] = err == nil
	return err == nil
}
