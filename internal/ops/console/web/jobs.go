package web

import (
	"slices"
	"sync"
)

// jobs are the changes that an identity carries out in the background, and that the end of its session takes back.
type jobs struct {
	mu    sync.Mutex
	names []string
}

func (id *Identity) jobs() *jobs { return State(id, func() *jobs { return &jobs{} }) }

// BeginJob records a change that runs until end is called with its result. The name is logged, and completes
// "Signing out cancels".
func (id *Identity) BeginJob(name string) (end func(error)) {
	all := id.jobs()
	all.mu.Lock()
	defer all.mu.Unlock()
	all.names = append(all.names, name)
	return func(err error) {
		if err != nil && id.ctx.Err() != nil {
			id.logger.Warn("console change cancelled by the end of its session",
				"principal", id.Principal(), "change", name, "error", err)
		}
		all.mu.Lock()
		defer all.mu.Unlock()
		i := slices.Index(all.names, name)
		all.names = slices.Delete(all.names, i, i+1)
	}
}

// ListJobs returns the names of the changes that run.
func (id *Identity) ListJobs() []string {
	all := id.jobs()
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Clone(all.names)
}
