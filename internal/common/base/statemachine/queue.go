package statemachine

import "time"

// event is a write, a committed batch, or anything else that runs in the loop. The first two come with every request,
// so they are not closures.
type event[S, R any] struct {
	request request[S, R]
	run     func(now time.Time) error
	batch   Batch[R] // if neither of the others is set
}

// request is a queued write.
type request[S, R any] struct {
	name   string
	queued time.Time
	write  Write[S, R]
	done   func(response any, err error)
}

// stop responds to an event that will not run.
func (e *event[S, R]) stop() {
	if e.request.write != nil {
		e.request.done(nil, ErrStopped)
	}
}

// reply is the outcome of a write, held back until what the write saw is committed.
type reply struct {
	notify   func(err error) // Result.Done; may be nil
	done     func(response any, err error)
	response any
	err      error
}

// send delivers the outcome, or failure if that is not nil.
func (r *reply) send(failure error) {
	response, err := r.response, r.err
	if failure != nil {
		err = failure
	}
	if err != nil {
		response = nil
	}
	if r.notify != nil {
		r.notify(err)
	}
	r.done(response, err)
}

// entry is one appended write, and whoever waits for it.
type entry[S any] struct {
	last   int64
	state  S
	own    reply
	others []reply // of later writes that appended nothing
}

func (e *entry[S]) send(failure error) {
	e.own.send(failure)
	for i := range e.others {
		e.others[i].send(failure)
	}
}

// DropFirst removes the head of a queue. A queue that becomes empty keeps its last slot, so that one which rarely holds
// more than one element does not allocate.
func DropFirst[T any](queue []T) []T {
	clear(queue[:1])
	if len(queue) == 1 {
		return queue[:0]
	}
	return queue[1:]
}
