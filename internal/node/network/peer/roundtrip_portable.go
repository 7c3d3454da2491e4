//go:build !linux || portable

package peer

import "time"

// RoundTrip returns 0: the kernel's measurement is unknown here.
func (c *Client) RoundTrip() time.Duration { return 0 }
