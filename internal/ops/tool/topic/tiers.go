package topic

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"weir/internal/common/config"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// tiers is where the records of tiered topics are.
type tiers struct {
	starts, uploaded map[client.Partition]admin.Offset
	remote           admin.RemoteUsage
	local            map[int32]map[balance.ID]int64
	sizesErr         error
}

func isTiered(settings []setting.Entry) bool {
	return slices.ContainsFunc(settings, func(e setting.Entry) bool {
		return e.Name == config.TieredKey && config.IsTrue(setting.Value(e))
	})
}

// readTiers reads the tiers of those topics that have any.
func readTiers(ctx context.Context, c *client.Client, topics []admin.Topic, settings []setting.Listing) tiers {
	var partitions []admin.Partition
	for i, t := range topics {
		if isTiered(settings[i].Entries) {
			partitions = append(partitions, t.Partitions...)
		}
	}
	starts := admin.AskLeaders(ctx, c, partitions, admin.LocalLogStart)
	uploaded := admin.AskLeaders(ctx, c, partitions, admin.LastUploaded)
	remote, remoteErr := admin.ReadRemoteUsage(ctx, c, partitions)
	local, localErr := readLocalSizes(ctx, c, partitions)
	return tiers{starts, uploaded, remote, local, cmp.Or(remoteErr, localErr)}
}

// tabulate leaves out a size that the client may not read or a broker does not report.
func (all tiers) tabulate(s *short.Session, t admin.Topic) (cli.Table, error) {
	size := func(bytes int64) any {
		if bytes < 0 || s.IsData() {
			return short.Number(bytes)
		}
		return cli.Size(bytes)
	}
	table := cli.Table{Columns: []string{"partition", "localStart", "localSize", "lastUploaded", "remoteSize"}}
	var failure error
	for _, p := range t.Partitions {
		start, uploaded, remote := all.starts[p.Name()], all.uploaded[p.Name()], all.remote.Bytes(p)
		local, known := all.local[p.Leader][balance.ID{Topic: t.Name, Partition: p.ID}]
		if !known {
			local = -1
		}
		if local < 0 || remote < 0 {
			failure = cmp.Or(failure, all.sizesErr)
		}
		failure = cmp.Or(failure, start.Err, uploaded.Err)
		table.Add(p.ID, short.Number(start.At), size(local), short.Number(uploaded.At), size(remote))
	}
	if failure != nil {
		failure = fmt.Errorf("the tiers of %s are not fully known: %w", t.Name, failure)
	}
	return table, failure
}

// readLocalSizes returns the sizes of the leaders' logs, by broker.
func readLocalSizes(
	ctx context.Context, c *client.Client, partitions []admin.Partition,
) (sizes map[int32]map[balance.ID]int64, failure error) {
	led := map[int32]map[string][]int32{}
	for _, p := range partitions {
		if p.Leader < 0 {
			continue
		}
		if led[p.Leader] == nil {
			led[p.Leader] = map[string][]int32{}
		}
		led[p.Leader][p.Topic] = append(led[p.Leader][p.Topic], p.ID)
	}
	sizes = map[int32]map[balance.ID]int64{}
	for broker, wanted := range led {
		dirs, err := admin.ReadLogDirs(ctx, c, broker, wanted)
		if err == nil {
			sizes[broker] = balance.Sizes(dirs)
		} else if !client.IsUnauthorized(err) {
			failure = err
		}
	}
	return sizes, failure
}
