package group

import (
	"cmp"
	"context"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// readersTimeout is short, because a change goes ahead without knowing its readers.
const readersTimeout = 5 * time.Second

// Readers returns the groups with offsets or assignments in any of the topics, by id. With an error, there may be more.
func Readers(ctx context.Context, c *client.Client, topics ...string) ([]*Status, error) {
	return findReaders(ctx, c, topics, func(g *Status) error { return g.OffsetsErr })
}

// ReadersStrictly is Readers, but also returns an error if any group's members are unknown.
func ReadersStrictly(ctx context.Context, c *client.Client, topics ...string) ([]*Status, error) {
	return findReaders(ctx, c, topics, func(g *Status) error { return cmp.Or(g.OffsetsErr, g.MembersErr) })
}

func findReaders(
	ctx context.Context, c *client.Client, topics []string, check func(*Status) error,
) (readers []*Status, _ error) {
	listing, cancel := context.WithTimeout(ctx, readersTimeout)
	defer cancel()
	listed, err := ListAvailable(listing, c)
	listed, omitted := OmitCrowds(listed)
	err = cmp.Or(err, omitted)
	all := survey{c: c, topics: topics, skipsUnused: true}.read(ctx, listed, readersTimeout)
	for _, l := range listed {
		g := all[l.ID]
		err = cmp.Or(err, check(g))
		if len(g.Positions) > 0 {
			readers = append(readers, g)
		}
	}
	return readers, err
}

// SplitIdle separates the groups without members from the others.
func SplitIdle(groups []*Status) (idle, running []*Status) {
	for _, g := range groups {
		if len(g.Members) == 0 {
			idle = append(idle, g)
		} else {
			running = append(running, g)
		}
	}
	return idle, running
}

// StartNote says what new partitions mean for groups. The tools also work with other clusters.
func StartNote(groups []*Status) string {
	return "these groups read a new partition from its first record if they have committed offsets " +
		"(with Apache Kafka, auto.offset.reset decides): " + cli.Some(IDs(groups))
}

// IDs returns the ids of groups.
func IDs(groups []*Status) (ids []string) {
	for _, g := range groups {
		ids = append(ids, g.ID)
	}
	return ids
}
