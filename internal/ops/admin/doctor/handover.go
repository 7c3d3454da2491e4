package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
)

// readFencedDisks reads the directories of brokers that run although they are fenced: a disk is the usual reason.
func (r *reader) readFencedDisks(ctx context.Context) error {
	var errs []error
	for i := range r.Brokers {
		if b := &r.Brokers[i]; b.Responds {
			if err := r.readDisksDirectly(ctx, b); err != nil {
				errs = append(errs, fmt.Errorf("broker %d: %w", b.ID, err))
			}
		}
	}
	return errors.Join(errs...)
}

func (r *reader) readDisksDirectly(ctx context.Context, b *Broker) error {
	c, err := r.OpenAt(b.Address)
	if err != nil {
		return err
	}
	defer c.Close()
	// The probe did not log in, so it may have reached a survivor behind a proxy.
	other, err := admin.Identify(ctx, c.WithinRights(client.Library(c).SeedBrokers()[0]), r.ID, b.ID)
	if b.Responds = other == ""; err != nil || !b.Responds {
		return err
	}
	resp, err := admin.ReadLogDirs(ctx, c, client.AnyNode, nil)
	if resp != nil {
		r.addDisks(b, resp)
	}
	if r.seeksSlowBrokers && slices.ContainsFunc(b.Dirs, func(d Dir) bool { return spare(d) < 0 }) {
		r.Filling.addForecast(b.ID, load.ReadForecast(ctx, c, client.AnyNode, b.ID))
	}
	return err
}

func (c *Cluster) responds(id int32) bool {
	return slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.ID == id && b.Responds })
}

func handoverFix(id int32) Cure {
	return Cure{What: fmt.Sprintf("check the disks of node %d, and that it and the other nodes reach each other: "+
		`its log gives the cause after "handing over leadership", and it returns by itself`, id)}
}

func stalledDisks(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		for _, d := range b.Dirs {
			if !d.Stalled {
				continue
			}
			f := Finding{
				Severity: Risk,
				Nodes:    []int32{b.ID},
				Title:    fmt.Sprintf("the disk below %s of broker %d is hung or very slow", d.Path, b.ID),
				Why:      "a small write stalls there; the broker hands over the partitions that other replicas can serve",
				Cures:    []Cure{{What: "check the device and the kernel log; the broker returns by itself when the disk works"}},
			}
			if b.Alive() {
				f.Severity = Broken
			}
			out = append(out, f)
		}
	}
	return out
}

// cutLinks reports pairs of brokers that are in sync with other leaders, but with no partition of each other.
func cutLinks(c *Cluster) []Finding {
	type link struct{ follower, leader int32 }
	behind, inSync, follows := map[link]bool{}, map[link]bool{}, map[int32]bool{}
	c.EachPartition(func(_ Topic, p Partition) {
		for _, id := range p.Replicas {
			switch {
			case id == p.Leader, c.canSpare(p, id):
			case slices.Contains(p.InSync, id):
				inSync[link{id, p.Leader}], follows[id] = true, true
			case !slices.Contains(p.Offline, id) && !slices.Contains(p.Damaged, id) && !c.comes(p, id):
				behind[link{id, p.Leader}] = true
			}
		}
	})
	cut := func(a, b int32) bool { return behind[link{a, b}] && !inSync[link{a, b}] && follows[a] }
	var out []Finding
	living := c.Living()
	for i, a := range living {
		for _, b := range living[i+1:] {
			if cut(a, b) && cut(b, a) {
				out = append(out, Finding{
					Severity: Risk,
					Nodes:    []int32{a, b},
					Title:    fmt.Sprintf("brokers %d and %d do not replicate from each other", a, b),
					Why:      "both are in sync with other leaders, so the network between them is probably cut",
					Cures:    []Cure{{What: "check routes and firewalls in both directions; the replicas rejoin by themselves"}},
				})
			}
		}
	}
	return out
}
