package streamsreset

import (
	"context"
	"maps"
	"slices"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// seek moves the offsets of the given topics, and says whether some of them are missing.
func seek(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, target *group.Target, id string, topics map[string]int32) (bool, error) {
	if g.Has("intermediate-topics") {
		e.KafkaOnly().Println("WARN: `--intermediate-topics` is deprecated and will be removed in a future release")
	}
	inputs, between := cli.Items(g.Value("input-topics")), cli.Items(g.Value("intermediate-topics"))
	if inputs == nil && between == nil {
		e.Println("No input or intermediate topics specified. Skipping seek.")
		return false, nil
	}
	if inputs != nil {
		e.Printf("Reset-offsets for input topics %s\n", list(inputs))
	}
	if between != nil {
		e.Printf("Seek-to-end for intermediate topics %s\n", list(between))
	}
	read, lost := found(inputs, topics)
	skip, gone := found(between, topics)
	if lost != nil {
		e.Println("Following input topics are not found, skipping them")
	}
	for _, t := range lost {
		e.Printf("Topic: %s\n", t)
	}
	if gone != nil {
		e.Println("Following intermediate topics are not found, skipping them")
	}
	for _, t := range gone {
		e.Printf("Topic:%s\n", t)
	}
	missing := lost != nil || gone != nil
	if len(read)+len(skip) == 0 {
		return missing, nil
	}
	offsets, err := positions(ctx, e, c, target, id, read)
	if err != nil {
		return missing, err
	}
	ends, err := group.Known(ctx, c, skip, group.Latest)
	if err != nil {
		return missing, err
	}
	if len(ends) > 0 {
		e.Printf("Following intermediate topics offsets will be reset to end (for consumer group %s)\n", id)
		for _, p := range group.InOrder(skip) {
			e.Printf("Topic: %s\n", p.Topic)
		}
	}
	if !g.Has("dry-run") {
		maps.Copy(offsets, ends)
		if err := group.Store(ctx, c, id, offsets); err != nil {
			return missing, err
		}
	}
	e.Println("Done.")
	return missing, nil
}

// found are the partitions of those topics that there are, and the names of the others.
func found(names []string, topics map[string]int32) (ps []client.Partition, missing []string) {
	for _, t := range names {
		count, ok := topics[t]
		if !ok {
			missing = append(missing, t)
		}
		for n := range count {
			ps = append(ps, client.Partition{Topic: t, Partition: n})
		}
	}
	return ps, missing
}

// positions are the new offsets of the input.
func positions(ctx context.Context, e *cli.Env, c *client.Client, target *group.Target, id string, ps []client.Partition) (group.Offsets, error) {
	if len(ps) == 0 {
		return group.Offsets{}, nil
	}
	offsets, err := target.Resolve(ctx, c, id, ps)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(offsets, func(p client.Partition, _ int64) bool { return !slices.Contains(ps, p) }) // a file may name others
	e.Printf("Following input topics offsets will be reset to (for consumer group %s)\n", id)
	for _, text := range slices.Concat(target.Moved, target.Clamped) {
		e.Println(text)
	}
	for _, p := range group.Sorted(offsets) {
		e.Printf("Topic: %s Partition: %d Offset: %d\n", p.Topic, p.Partition, offsets[p])
	}
	return offsets, nil
}
