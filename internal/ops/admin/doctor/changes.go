package doctor

import (
	"context"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin/client"
)

// retryAfterChanges repeats a part of the examination that failed because a topic was being created or deleted.
// A replica that stays unknown to its broker still makes it fail.
func (r *reader) retryAfterChanges(part func(context.Context) error) func(context.Context) error {
	const retries, pause = 4, 250 * time.Millisecond
	return func(ctx context.Context) error {
		err := part(ctx)
		for i := 0; i < retries && client.HasMoved(err); i++ {
			clock.Sleep(ctx, clock.System{}, pause)
			if err := r.dropDeletedTopics(ctx); err != nil {
				return err
			}
			err = part(ctx)
		}
		return err
	}
}

func (r *reader) dropDeletedTopics(ctx context.Context) error {
	later := r.copyBrokers()
	if err := later.topics(ctx); err != nil {
		return err
	}
	r.Topics = slices.DeleteFunc(r.Topics, func(t Topic) bool {
		now := later.Topic(t.Name)
		return now == nil || now.ID != t.ID
	})
	return nil
}
