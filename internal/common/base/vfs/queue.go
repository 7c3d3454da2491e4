package vfs

import "sync/atomic"

// Queue lets a fixed number of file operations run at once. The others wait in order of arrival, without a thread.
// A nil Queue admits everything.
type Queue struct {
	slots int32
	users atomic.Int32  // running or waiting
	freed chan struct{} // hands a slot to a user that waits, or is about to
}

func newQueue(slots int) *Queue {
	return &Queue{slots: int32(slots), freed: make(chan struct{}, slots)}
}

// enter waits for a slot, and returns q so that the caller can defer Leave.
func (q *Queue) enter() *Queue {
	if q.users.Add(1) > q.slots {
		<-q.freed
	}
	return q
}

// tryEnter takes a slot if one is free.
func (q *Queue) tryEnter() bool {
	for {
		users := q.users.Load()
		if users >= q.slots {
			return false
		}
		if q.users.CompareAndSwap(users, users+1) {
			return true
		}
	}
}

// Leave frees the caller's slot.
func (q *Queue) Leave() {
	if q != nil && q.users.Add(-1) >= q.slots {
		q.freed <- struct{}{}
	}
}
