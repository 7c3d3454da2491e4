package bench

import (
	"fmt"

	"weir/test/harness/testnode"
)

// loadGroups makes a running broker the coordinator of 100,000 groups, all in one partition. It measures from the election
// until the broker returns their offsets.
func loadGroups(b *Bench) func() {
	sys := b.System.(trio)
	tp, groups := b.keptTopic(1, members), amount(b, 100_000, 200)
	const offsets = "__consumer_offsets"
	first := b.coordinator(ofGroups, "any")
	b.spread(committers, func(client int, c *conn) error {
		for i := client; i < groups; i += committers {
			if err := c.commit(fmt.Sprint("group-", i), tp.name, int64(i)); err != nil {
				return err
			}
		}
		return nil
	})
	return func() {
		n := sys.at(first)
		n.Stop(b.T)
		b.goesOn(sys, offsets, n)
		b.rejoin(sys, n, offsets)
		b.quiesce()
		b.put(figure{Name: "Time until offsets are served", Unit: "s", goal: 0.25}, timed(func() {
			b.preferred(sys, []string{offsets})
			b.tells(first, fmt.Sprint("group-", groups-1))
		}))
	}
}

// at is the node that listens on an address.
func (c trio) at(addr string) *testnode.Node {
	for _, n := range c.Nodes {
		if n.Addr == addr {
			return n
		}
	}
	panic("bench: no node listens on " + addr)
}

// tells waits until a node tells a group's offsets.
func (b *Bench) tells(addr, group string) {
	b.Helper()
	c, err := dial(addr)
	if err != nil {
		b.Fatal(err)
	}
	defer c.close()
	poll(b.T, patience, "offsets of "+group, func() error {
		topics, err := c.committed(group)
		if err == nil && topics == 0 {
			err = fmt.Errorf("it has none")
		}
		return err
	})
}
