package metrics

import (
	"context"

	"golang.org/x/sync/singleflight"
)

// ShareRead lets concurrent scrapes share one call of read, so that their number does not multiply the connections to other
// brokers. No scrape can cancel that call, so read needs a timeout of its own.
func ShareRead(read func(context.Context) Offsets) func(context.Context) Offsets {
	var calls singleflight.Group
	return func(ctx context.Context) Offsets {
		offsets, _, _ := calls.Do("", func() (any, error) { return read(context.WithoutCancel(ctx)), nil })
		return offsets.(Offsets)
	}
}
