package floors

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
)

// RunExpiry removes former settings when their time is over, or when they apply to a topic on a disk that is short of
// space. Brokers do that, because the controller does not know their disks. The broker must have caught up with the
// metadata.
func (r *Recorder) RunExpiry(ctx context.Context) {
	for ctx.Err() == nil && clock.Wait(ctx, r.o.Clock, r.wakeExpiry) {
		failing := false
		for ctx.Err() == nil && hasFormer(r.latest()) {
			err := r.expire(ctx, r.latest())
			if err != nil && !failing && ctx.Err() == nil {
				r.o.Logger.Warn("cannot end the former retention of topics; retrying", "err", err)
			}
			failing = err != nil
			clock.Sleep(ctx, r.o.Clock, r.o.ExpiryInterval)
		}
	}
}

func (r *Recorder) latest() *image.Image {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.image
}

func hasFormer(img *image.Image) bool {
	for range policy.AllFormer(img) {
		return true
	}
	return false
}

func (r *Recorder) expire(ctx context.Context, img *image.Image) error {
	crowded := map[policy.Former]string{} // a topic for which each lacks the space
	for _, topic := range r.o.ListShortTopics() {
		for _, f := range policy.ListInherited(img, r.o.NodeID, topic) {
			crowded[f] = topic
		}
	}
	nowMs := r.o.DeletionTime().UnixMilli()
	ended := slices.DeleteFunc(slices.Collect(policy.AllFormer(img)), func(f policy.Former) bool {
		return nowMs < f.UntilMs && crowded[f] == ""
	})
	for chunk := range slices.Chunk(ended, floorsPerRequest) {
		var edits []kmsg.IncrementalAlterConfigsRequestResourceConfig
		for _, f := range chunk {
			edits = append(edits, kmsg.IncrementalAlterConfigsRequestResourceConfig{
				Name: f.Key(), Op: kmsg.IncrementalAlterConfigOpDelete,
			})
		}
		if err := r.send(ctx, edits); err != nil {
			return err
		}
		for _, f := range chunk {
			if nowMs < f.UntilMs {
				r.o.Logger.Warn("a removed setting keeps no more records, because a disk is short of space",
					"topic", crowded[f], "former", f.Setting+"="+f.Value)
			}
		}
	}
	return nil
}
