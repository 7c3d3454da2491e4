package service

import (
	"context"
	"errors"
	"time"

	"weir/internal/common/base/clock"
)

// minWriteTime is how long a write may run, however long it has waited for its turn.
const minWriteTime = 2 * time.Second

var errNoTurn = errors.New("earlier writes are still running")

func newTurns(n int) chan struct{} {
	turns := make(chan struct{}, n)
	for range n {
		turns <- struct{}{}
	}
	return turns
}

// takeTurn waits for a token of turns, and returns the context of a write. That ends with the request or its timeout,
// but not within minWriteTime. In a long queue each write would otherwise begin just before its end, and few
// would finish.
func (s *Service) takeTurn(
	request context.Context, turns chan struct{}, timeout time.Duration,
) (ctx context.Context, end func(), err error) {
	request, endRequest := clock.WithTimeout(request, s.o.Clock, timeout)
	if !clock.Wait(request, s.o.Clock, turns) {
		endRequest()
		return nil, nil, errNoTurn
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(request))
	timer := s.o.Clock.AfterFunc(minWriteTime, func() {
		clock.OnDone(request, s.o.Clock, func() { cancel(context.Cause(request)) })
	})
	return ctx, func() {
		timer.Stop()
		endRequest()
		cancel(nil)
		turns <- struct{}{}
	}, nil
}
