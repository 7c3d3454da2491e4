// Package wake signals a goroutine that waits on a channel for work.
package wake

// Signal never blocks. With a buffer of one in c, the waiter wakes at least once after any number of calls.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
