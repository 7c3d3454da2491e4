// Package wake signals a goroutine that waits on a channel for work.
package wake

// Signal never blocks. With a buffer of one in c, the waiter wakes at least once after any number of calls.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// IsClosed reports whether c is closed, without blocking. Nothing may ever be sent on c.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
