package manager

import (
	"context"
	"slices"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
)

// forgetDeleted has the feeds forget the partitions that have neither segments nor a topic. An image that lags also
// lacks new topics, whose replicas need to know what has expired, so a fresh image decides.
func (m *Manager) forgetDeleted(ctx context.Context, img *image.Image, all feeds) {
	candidates := map[*feed][]image.PartitionID{}
	for _, f := range all {
		if ids := keepDeleted(img, f.listEmptied()); len(ids) > 0 {
			candidates[f] = ids
		}
	}
	if len(candidates) == 0 {
		return
	}
	m.start(func() {
		ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.RequestTimeout)
		defer cancel()
		if err := m.o.CatchUp(ctx); err != nil {
			m.o.Logger.Debug("deleted tiered topics will be forgotten later", "err", err)
			return
		}
		fresh := m.image()
		for _, f := range all {
			for _, id := range keepDeleted(fresh, candidates[f]) {
				f.forget(id)
			}
		}
	})
}

// keepDeleted removes from ids the partitions of topics that exist.
func keepDeleted(img *image.Image, ids []image.PartitionID) []image.PartitionID {
	return slices.DeleteFunc(ids, func(id image.PartitionID) bool {
		_, exists := img.TopicByID(id.Topic)
		return exists
	})
}
