package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/image"
)

// listHolds returns the rows that hold.ListKey stands for, if the resource names it.
func listHolds(img *image.Image, q *kmsg.DescribeConfigsRequestResource) []config.Entry {
	isDefault := q.ResourceType == kmsg.ConfigResourceTypeBroker && q.ResourceName == ""
	if !isDefault || !slices.Contains(q.ConfigNames, hold.ListKey) {
		return nil
	}
	var entries []config.Entry
	for _, key := range img.HoldKeys(hold.Prefix) {
		entries = append(entries, reportEntry(key, "", hold.Value))
	}
	return entries
}
