package backup

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/ops/cli"
)

// chooseDetails returns the function that makes the table for a value of --show.
func chooseDetails(name string) (func(*backup.Point) cli.Table, error) {
	switch name {
	case "offsets":
		return listOffsets, nil
	case "acls":
		return listACLs, nil
	case "settings":
		return listSettings, nil
	}
	return nil, cli.Failf("--show takes offsets, acls or settings, not %.100q", name)
}

func listOffsets(p *backup.Point) cli.Table {
	table := cli.Table{Columns: []string{"group", "type", "topic", "partition", "offset"}}
	for _, g := range p.Groups {
		kind := "consumer"
		if g.Share {
			kind = "share"
		}
		for _, o := range g.Offsets {
			table.Add(g.ID, kind, o.Topic, o.Partition, o.Offset)
		}
	}
	return table
}

func listACLs(p *backup.Point) cli.Table {
	table := cli.Table{Columns: []string{
		"principal", "host", "permission", "operation", "resourceType", "patternType", "resource",
	}}
	for _, a := range p.ACLs {
		table.Add(a.Principal, a.Host, kmsg.ACLPermissionType(a.Permission).String(),
			kmsg.ACLOperation(a.Operation).String(), kmsg.ACLResourceType(a.ResourceType).String(),
			kmsg.ACLResourcePatternType(a.PatternType).String(), a.Resource)
	}
	return table
}

// listSettings names the types as weir configs does.
func listSettings(p *backup.Point) cli.Table {
	types := map[kmsg.ConfigResourceType]string{
		kmsg.ConfigResourceTypeBroker:        "brokers",
		kmsg.ConfigResourceTypeGroupConfig:   "groups",
		kmsg.ConfigResourceTypeClientMetrics: "client-metrics",
	}
	table := cli.Table{Columns: []string{"type", "name", "key", "value"}}
	for _, s := range p.Settings {
		table.Add(types[kmsg.ConfigResourceType(s.ResourceType)], s.Resource, s.Key, s.Value)
	}
	for _, t := range p.Topics {
		for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
			table.Add("topics", t.Name, key, t.Configs[key])
		}
	}
	return table
}
