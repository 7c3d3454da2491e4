package dirs

import (
	"context"
	"fmt"

	"weir/internal/common/base/clock"
)

// Watch returns an error once the metadata directory or the last log directory has failed, and nil when ctx ends.
func (s *Set) Watch(ctx context.Context) error {
	fatal, _ := clock.Receive(ctx, s.o.Clock, s.fatal, nil) // the end of ctx is no failure
	return fatal
}

// checkFatalLocked wakes Watch if the node cannot run without d, which has just failed.
func (s *Set) checkFatalLocked(d *Dir) {
	var err error
	switch {
	case len(s.liveLocked()) == 0:
		err = fmt.Errorf("%w; the last was %s: %w", ErrNoDirectory, d.Path, d.failed)
	case d == s.metadata:
		err = fmt.Errorf("metadata directory %s has failed: %w", d.Path, d.failed)
	default:
		return
	}
	select {
	case s.fatal <- err:
	default:
	}
}
