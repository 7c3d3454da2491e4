package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/addon/tier"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin"
)

// withFactor has four brokers in two racks, and a topic whose three partitions are on the first brokers.
func withFactor(name string, factor, minISR int) *Cluster {
	c := healthy()
	c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up, Seen: c.Now, Dirs: c.Brokers[0].Dirs})
	for i := range c.Brokers {
		c.Brokers[i].Rack = fmt.Sprint(i % 2)
	}
	t := &c.Topics[0]
	t.Name, t.Internal, t.MinInSync = name, strings.HasPrefix(name, "__"), minISR
	for i := range t.Partitions {
		on := []int32{1, 2, 3}[:factor]
		t.Partitions[i] = Partition{Topic: name, ID: int32(i), Leader: 1, Replicas: on, InSync: on}
	}
	c.TopicSettings = map[string]Settings{name: {uncleanKey: {Value: "true"}}}
	return c
}

// moveLastReplicas begins to move the last replica of each partition to broker 4.
func (c *Cluster) moveLastReplicas() {
	for i := range c.Topics[0].Partitions {
		p := &c.Topics[0].Partitions[i]
		leaving := p.Replicas[len(p.Replicas)-1:]
		p.Replicas = slices.Concat(p.Replicas[:len(p.Replicas)-1], []int32{4}, leaving)
		c.Reassignments = append(c.Reassignments, Reassignment{Partition: *p, Adding: []int32{4}, Removing: leaving})
	}
}

func TestAMoveChangesNoFindingAboutTheReplicationFactor(t *testing.T) {
	titles := func(c *Cluster) (all []string) {
		for _, f := range Check(c) {
			all = append(all, f.Title)
		}
		return all
	}
	for _, name := range []string{"t", offsetsTopic, tier.MetadataTopic} {
		for i := range 18 {
			factor, minISR := i%3+1, i/3%3+1
			c := withFactor(name, factor, minISR)
			c.Topics[0].MinSource = i < 9
			before := titles(c)
			c.moveLastReplicas()
			during := titles(c)
			if !slices.Equal(during, before) {
				t.Errorf("%s, %d replicas, %d in sync:\n%q\nwant\n%q", name, factor, minISR, during, before)
			}
		}
	}
}

func TestFixesAreOneLineWhereThatDoesTheSame(t *testing.T) {
	for _, x := range []struct {
		topic              string
		minISR, partitions int
		want               string
	}{
		{"t", 1, 1, "weir move partition t-0 --to 1,2 --replicas 2 --bootstrap-server"},
		{"t", 1, 3, "weir move topic t --replicas 2 --bootstrap-server"},
		{"t", 2, 3, "weir move topic t --replicas 2 --bootstrap-server"},
		{"t", 1, 2, "echo "}, // the line would change the third partition too
		{"-t", 1, 3, "echo "},
	} {
		c := withFactor(x.topic, 1, x.minISR)
		if got := c.raise(c.Topics[0].Partitions[:x.partitions], 2).Command; !strings.HasPrefix(got, x.want) {
			t.Errorf("%+v: %s", x, got)
		}
	}
}

func TestFixesLeaveThrottlesToTheToolThatSetThem(t *testing.T) {
	c := withMove(500, 100)
	expect := func(got any, want string) {
		t.Helper()
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%v, want %s", got, want)
		}
	}
	c.Throttles = []Throttle{{"brokers", "", moving.Sending.Key()}}
	expect(c.cancel(c.awaited(4)), "weir reassign-partitions")
	expect(c.raiseThrottles(99), "weir cluster set")

	c.MoveLedger.Disks = []moving.DiskCopy{{Replica: balance.Replica{Broker: 4}}}
	expect(c.cancel(c.awaited(4)), "weir move cancel t-0 ")
	expect(c.raiseThrottles(99), "weir move throttle 99B/s")
	c.Reassignments = nil
	expect(orphanThrottles(c), "weir move wait")
	c.Brokers[3].State = admin.Down
	if found := orphanThrottles(c); found != nil {
		t.Errorf("the move between disks is only interrupted: %+v", found)
	}
}

func TestNoFixCancelsAMoveWhoseOnlyCopyIsNew(t *testing.T) {
	c := withMove(500, 100)
	p := c.Partition("t", 0)
	p.Leader, p.InSync = 4, []int32{4}
	if fixes := c.cancel(c.awaited(4)); fixes != nil {
		t.Error(fixes)
	}
}
