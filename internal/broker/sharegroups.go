package broker

import (
	"context"

	"weir/internal/api"
	"weir/internal/coordinator/group/consumer"
	"weir/internal/coordinator/group/share"
	"weir/internal/metadata/image"
)

// shareGroupConfig returns what the group coordinator needs for share groups.
func (b *Broker) shareGroupConfig() share.Config {
	all := b.o.Static.ShareGroups()
	return share.Config{
		MaxSize: all.MaxSize, InitializeRetry: all.InitializeRetry,
		Settings: func(img *image.Image, group string) consumer.Settings {
			own := b.eff().ShareGroup(img.Configs(image.ResourceGroup, group))
			return consumer.Settings{Session: own.Session, Heartbeat: own.Heartbeat, AssignmentInterval: own.AssignmentInterval}
		},
	}
}

func (b *Broker) shareGroupAPIs() api.ShareGroups {
	return api.ShareGroups{
		Members: b.groups, Offsets: b.groups, Summary: b.shareState.Client.Summary,
		EndOffsets: func(ctx context.Context, img *image.Image, ids []image.PartitionID) map[image.PartitionID]int64 {
			return b.observed().ReadEndOffsets(ctx, img, ids)
		},
	}
}
