package topic

import (
	"cmp"
	"context"
	"fmt"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
	"weir/internal/tool/internal/short"
)

// tierTable shows where the records of a tiered topic are. A size that the client may not read or a broker does not report is left out.
func tierTable(ctx context.Context, s *short.Session, t admin.Topic) (cli.Table, error) {
	starts := admin.LeaderOffsets(ctx, s.Client, t.Partitions, admin.LocalLogStart)
	uploaded := admin.LeaderOffsets(ctx, s.Client, t.Partitions, admin.LastUploaded)
	remote, failure := admin.ReadRemoteUsage(ctx, s.Client, t.Partitions)
	local, err := readLocalSizes(ctx, s, t)
	failure = cmp.Or(failure, err)
	size := func(bytes int64) any {
		if bytes < 0 || s.IsData() {
			return short.Number(bytes)
		}
		return cli.Size(bytes)
	}
	table := cli.Table{Columns: []string{"partition", "localStart", "localSize", "lastUploaded", "remoteSize"}}
	for _, p := range t.Partitions {
		failure = cmp.Or(failure, starts[p.ID].Err, uploaded[p.ID].Err)
		bytes, known := local[p.Leader][balance.ID{Topic: t.Name, Partition: p.ID}]
		if !known {
			bytes = -1
		}
		table.Add(p.ID, short.Number(starts[p.ID].At), size(bytes), short.Number(uploaded[p.ID].At), size(remote.Bytes(p)))
	}
	if failure != nil {
		failure = fmt.Errorf("the tiers of %s are not fully known: %w", t.Name, failure)
	}
	return table, failure
}

// readLocalSizes returns the sizes of the leaders' logs, by broker.
func readLocalSizes(ctx context.Context, s *short.Session, t admin.Topic) (sizes map[int32]map[balance.ID]int64, failure error) {
	led := map[int32][]int32{}
	for _, p := range t.Partitions {
		if p.Leader >= 0 {
			led[p.Leader] = append(led[p.Leader], p.ID)
		}
	}
	sizes = map[int32]map[balance.ID]int64{}
	for broker, partitions := range led {
		dirs, err := admin.ReadLogDirs(ctx, s.Client, broker, map[string][]int32{t.Name: partitions})
		if err == nil {
			sizes[broker] = balance.Sizes(dirs)
		} else if !client.IsUnauthorized(err) {
			failure = err
		}
	}
	return sizes, failure
}
