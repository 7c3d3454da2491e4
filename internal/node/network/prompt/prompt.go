// Package prompt decides when and how a broker makes a client notice that another broker has died.
//
// A machine that dies closes no connection, so a client waits for it until a request times out. Kafka's protocol has no notifications,
// but a surviving broker can change one response so that the client refreshes its metadata. That change is a prompt. Its effect depends
// on the client library, and the wrong one stalls healthy partitions or duplicates records,
// so only tested libraries get one.
package prompt

import "slices"

// Key is the dynamic setting that turns prompts off.
const Key = "weir.failover.prompts.enable"

// Brokers is the state of a cluster at an offset of its metadata log. A broker that has shut down in order is in neither list, because
// it has told its clients itself.
type Brokers struct {
	Offset     int64
	Live, Dead []int32
}

func (b Brokers) listDeathsSince(before Brokers) []int32 {
	return slices.DeleteFunc(slices.Clone(b.Dead), func(id int32) bool { return !slices.Contains(before.Live, id) })
}

// Client is the state of one connection. The zero value gets no prompts.
type Client struct {
	Kind Kind
	// Known is the last state for which the client needs no prompt: that of its connecting, and later that of each prompt.
	Known Brokers
}

// IsCurrent reports whether FindDead is needless at an offset. It is all that most requests pay.
func (c *Client) IsCurrent(offset int64) bool { return c.Kind == None || c.Known.Offset == offset }

// FindDead returns the brokers that the client may still be waiting for. It returns them again until the caller has sent a prompt and set Known.
func (c *Client) FindDead(now Brokers) []int32 {
	dead := now.listDeathsSince(c.Known)
	if len(dead) == 0 {
		c.Known = now
	}
	return dead
}
