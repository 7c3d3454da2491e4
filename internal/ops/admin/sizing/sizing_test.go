package sizing

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/node/measure/capacity"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/racks"
)

// newCluster has a broker for each zone given, with an empty disk of 1,000 bytes. Topic t keeps records for 10 s.
func newCluster(zones ...string) *Cluster {
	c := &Cluster{Topics: map[string]Topic{"t": {MinISR: 2, Retention: capacity.Retention{Bytes: -1, Ms: 10_000}}}}
	c.Voters = []int32{-1, -2, -3} // no brokers
	for i, zone := range zones {
		c.Brokers = append(c.Brokers, Broker{ID: int32(i + 1), Zone: zone, Dirs: []Dir{newDir("/a", 1000)}})
	}
	return c
}

func newDir(path string, total int64) Dir {
	disk := balance.Disk{Path: path, Free: total, Logs: map[balance.ID]int64{}, Copies: map[balance.ID]int64{}}
	return Dir{Disk: disk, Total: total}
}

// add puts a partition of topic t into its brokers' last directories.
func (c *Cluster) add(bytes, rate int64, replicas ...int32) *Partition {
	id := balance.ID{Topic: "t", Partition: int32(len(c.Partitions))}
	p := balance.Partition{ID: id, Bytes: bytes, Rate: rate, Leader: replicas[0], Replicas: replicas, ISR: replicas}
	c.Partitions = append(c.Partitions, Partition{Partition: p, HasSize: true, HasRate: true})
	for _, broker := range replicas {
		dirs := c.Brokers[broker-1].Dirs
		dirs[len(dirs)-1].Logs[id] = bytes
		dirs[len(dirs)-1].Free -= bytes
	}
	return &c.Partitions[id.Partition]
}

func (r Report) lossOf(ids ...int32) Loss {
	isWanted := func(l Loss) bool { return slices.Equal(l.Brokers, ids) && (len(ids) > 1 || l.Zone == "") }
	return r.Losses[slices.IndexFunc(r.Losses, isWanted)]
}

func (r Report) diskOf(broker int32, dir string) Disk {
	return r.Disks[slices.IndexFunc(r.Disks, func(d Disk) bool { return d.Broker == broker && d.Dirs[0] == dir })]
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestFutureSizes(t *testing.T) {
	keep := func(bytes, ms int64) Topic { return Topic{Retention: capacity.Retention{Bytes: bytes, Ms: ms}} }
	compacted := keep(-1, -1)
	compacted.IsCompacted = true
	lagging := compacted
	lagging.CompactionLagMs, lagging.Retention.SegmentBytes, lagging.Retention.SegmentMs = 10_000, 200, 1e9
	for name, x := range map[string]struct {
		topic                    Topic
		rate                     int64
		limit                    Limit
		atRetention, afterGrowth Figure
		fits                     Verdict
	}{
		"by time":         {keep(-1, 10_000), 30, ByTime, 300, 600, Yes},
		"too large":       {keep(-1, 10_000), 60, ByTime, 600, 1200, No},
		"by size":         {keep(150, 10_000), 30, BySize, 150, 150, Yes},
		"idle":            {keep(-1, 10_000), 0, ByPresent, 100, 200, Yes},
		"idle at a limit": {keep(100, 10_000), 0, ByPresent, 100, 100, Yes},
		"compacted":       {compacted, 30, ByCompaction, 100, 200, Yes},
		"compacted late":  {lagging, 40, ByCompaction, 700, 1200, No},
		"endless":         {keep(-1, -1), 30, Unlimited, 100, 200, Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster("")
			c.Topics["t"] = x.topic
			c.add(100, x.rate, 1)
			r := Assess(c, Options{Growth: 1})
			expect(t, "limit", r.Topics[0].Limit, x.limit)
			expect(t, "at retention", r.Disks[0].AtRetention, x.atRetention)
			expect(t, "after growth", r.Disks[0].AfterGrowth, x.afterGrowth)
			expect(t, "fits", r.Disks[0].Fits, x.fits)
		})
	}
}

func TestDirectories(t *testing.T) {
	c := newCluster("", "", "")
	for i := range 2 {
		c.add(100, 30, 1, 2)
		c.Brokers[i].Dirs = append(c.Brokers[i].Dirs, newDir("/b", 1000))
	}
	// Broker 1 has two disks that are evenly filled. Broker 2 has two directories on one disk, beside other files.
	c.Brokers[1].Dirs[0].Free, c.Brokers[1].Dirs[1].Free = 750, 750
	r := Assess(c, Options{})
	expect(t, "disks", len(r.Disks), 4)
	expect(t, "own disk", r.diskOf(1, "/b").AtRetention, 300)
	expect(t, "shared disk", r.diskOf(2, "/a").AtRetention, 650)
	busy := newCluster("")
	busy.Brokers[0].Dirs = []Dir{newDir("/a", 1e12), newDir("/b", 1e12)}
	busy.Brokers[0].Dirs[1].Free -= 50e6
	expect(t, "written between the readings", len(Assess(busy, Options{}).Disks), 1)
	expect(t, "stated capacity", Assess(c, Options{Capacity: 5000}).diskOf(2, "/a").AtRetention, 600)
}

func TestMovesCountWhereTheyEnd(t *testing.T) {
	c := newCluster("", "", "")
	c.Brokers[2].Dirs = append(c.Brokers[2].Dirs, newDir("/b", 2000))
	p := c.add(100, 30, 1, 3)
	p.Replicas, p.Adding, p.Removing = []int32{2, 3, 1}, []int32{2}, []int32{1}
	c.Brokers[2].Dirs[0].Copies[p.ID] = 0
	r := Assess(c, Options{})
	expect(t, "old broker", r.diskOf(1, "/a").AtRetention, 0)
	expect(t, "new broker", r.diskOf(2, "/a").AtRetention, 300)
	expect(t, "old directory", r.diskOf(3, "/b").AtRetention, 0)
	expect(t, "new directory", r.diskOf(3, "/a").AtRetention, 300)
}

func TestBusiestSurvivor(t *testing.T) {
	c := newCluster("", "", "", "")
	c.add(0, 10, 1, 2, 3)
	c.add(0, 4, 2, 3, 4)
	c.add(0, 5, 3, 4, 1)
	expect(t, "next replica", *Assess(c, Options{}).lossOf(1).Survivor, Survivor{2, 4, 14})
	c.Brokers[1].IsDrained = true
	expect(t, "drained", *Assess(c, Options{}).lossOf(1).Survivor, Survivor{3, 5, 15})
	c.Brokers[1].IsDrained, c.Partitions[0].ISR = false, []int32{1, 3}
	expect(t, "out of sync", *Assess(c, Options{}).lossOf(1).Survivor, Survivor{3, 5, 15})
}

func TestWritesAfterALoss(t *testing.T) {
	for name, x := range map[string]struct {
		change func(c *Cluster)
		lost   []int32
		want   Verdict
	}{
		"a broker":        {func(*Cluster) {}, []int32{1}, Yes},
		"two in a zone":   {func(*Cluster) {}, []int32{1, 2}, No},
		"one lags":        {func(c *Cluster) { c.Partitions[0].ISR = []int32{1, 2} }, []int32{1}, No},
		"one is down":     {func(c *Cluster) { c.Brokers[2].IsDown = true }, []int32{1}, No},
		"no leader":       {func(c *Cluster) { c.Partitions[0].Leader = -1 }, []int32{4}, No},
		"unlisted voters": {func(c *Cluster) { c.Voters = nil }, []int32{1}, Unknown},
		"a voter is down": {func(c *Cluster) {
			c.Voters, c.DownVoters = []int32{4, 8, 9}, []int32{9}
		}, []int32{4}, No},
		"unknown state": {func(c *Cluster) { c.LacksState = true }, []int32{1}, Unknown},
		"strict racks": {func(c *Cluster) {
			c.Racks = racks.New(2, true, map[int32]string{1: "a", 2: "a", 3: "b"})
		}, []int32{3}, No},
		"a minority of voters": {func(c *Cluster) { c.Voters = []int32{4, 8, 9} }, []int32{4}, Yes},
		"half of the voters":   {func(c *Cluster) { c.Voters = []int32{4, 8} }, []int32{4}, No},
		"unknown settings":     {func(c *Cluster) { c.Topics = nil }, []int32{1}, Unknown},
	} {
		c := newCluster("a", "a", "b", "c")
		c.add(0, 10, 1, 2, 3)
		x.change(c)
		expect(t, name, Assess(c, Options{}).lossOf(x.lost...).WritesGoOn, x.want)
	}
}

func TestWritesThatDependOnSomethingUnseen(t *testing.T) {
	for name, x := range map[string]struct {
		change func(c *Cluster)
		want   Condition
	}{
		"nothing":                    {func(*Cluster) {}, ""},
		"one voter apart":            {func(c *Cluster) { c.Voters = []int32{3, 4, 9} }, ""},
		"all voters apart":           {func(c *Cluster) { c.Voters = []int32{7, 8, 9} }, VotersElsewhere},
		"one apart, one in the zone": {func(c *Cluster) { c.Voters = []int32{1, 4, 9} }, VotersElsewhere},
		"ZooKeeper":                  {func(c *Cluster) { c.Voters = nil }, VotersElsewhere},
		"no zone":                    {func(c *Cluster) { c.Brokers[3].Zone = "" }, BrokersElsewhere},
		"a needless spare": {func(c *Cluster) {
			c.add(0, 0, 1, 3, 4, 5).ISR, c.Brokers[4].IsDrained = []int32{1, 3, 4}, true
		}, ""},
		"a needed spare": {func(c *Cluster) {
			c.Partitions[0].ISR, c.Brokers[2].IsDrained = []int32{1, 4}, true
		}, SpareCatchesUp},
	} {
		c := newCluster("a", "a", "b", "c", "c")
		c.Voters = []int32{1, 3, 4}
		c.add(0, 10, 1, 3, 4)
		x.change(c)
		loss := Assess(c, Options{}).lossOf(1, 2)
		expect(t, name, loss.Condition, x.want)
		expect(t, name, loss.WritesGoOn == Yes, x.want == "")
	}
}

func TestRebuild(t *testing.T) {
	for name, x := range map[string]struct {
		change   func(c *Cluster)
		want     Verdict
		stranded int
	}{
		"fits":               {func(*Cluster) {}, Yes, 0},
		"its zone is full":   {func(c *Cluster) { c.add(500, 0, 2) }, No, 0},
		"another zone helps": {func(c *Cluster) { c.add(500, 0, 2); c.Brokers[4].Zone = "d" }, Yes, 0},
		"a silent broker":    {func(c *Cluster) { c.Brokers[1].Dirs = nil }, Unknown, 0},
		"drained and down":   {func(c *Cluster) { c.Brokers[1].IsDrained, c.Brokers[4].IsDown = true, true }, No, 1},
		"cordoned": {func(c *Cluster) {
			c.Brokers[1].Dirs[0].Cordoned, c.Brokers[4].Dirs[0].Cordoned = true, true
		}, No, 1},
		"its site is needed": {func(c *Cluster) { c.Brokers[1].Zone, c.Racks = "b", racks.New(3, false, nil) }, No, 1},
	} {
		c := newCluster("a", "a", "b", "c", "c")
		c.add(10, 60, 1, 3, 4)
		x.change(c)
		loss := Assess(c, Options{}).lossOf(1)
		expect(t, name, loss.RebuiltFits, x.want)
		expect(t, name, loss.Stranded, x.stranded)
	}
}

func TestRebuildSpreadsEvenly(t *testing.T) {
	c := newCluster(make([]string, 11)...)
	for range 100 {
		c.add(5, 0, 1)
	}
	if fullest := Assess(c, Options{}).lossOf(1).Fullest; math.Abs(float64(fullest)-0.05) > 1e-9 {
		t.Error(fullest)
	}
}

func TestNetwork(t *testing.T) {
	c := newCluster("", "", "")
	c.add(0, 10, 1, 2, 3)
	expect(t, "not given", Assess(c, Options{}).lossOf(1).Network.IsKnown(), false)
	expect(t, "reads unknown", Assess(c, Options{Network: 20}).lossOf(1).NetworkFits, Unknown)
	expect(t, "too busy without them", Assess(c, Options{Network: 9}).lossOf(1).NetworkFits, No)
	c.Reads = map[string]float64{"t": 30}
	expect(t, "measured reads", Assess(c, Options{Network: 20}).lossOf(1).Network, 2)
	expect(t, "stated reads", Assess(c, Options{Network: 20, Consumers: new(1.0)}).lossOf(1).NetworkFits, Yes)
	expect(t, "brokers", Assess(c, Options{Network: 10}).Need.Brokers, 5)
	c.LacksReads = true
	expect(t, "some reads unknown", Assess(c, Options{Network: 100}).lossOf(1).NetworkFits, Unknown)
}

func TestNeedAndRemoval(t *testing.T) {
	for name, x := range map[string]struct {
		change  func(c *Cluster)
		brokers int
		remove  Verdict
	}{
		"light":          {func(*Cluster) {}, 3, Yes},
		"heavy":          {func(c *Cluster) { c.Partitions[0].Rate, c.Partitions[1].Rate = 90, 90 }, 7, No},
		"unsteady":       {func(c *Cluster) { c.IsUncertain = true }, 3, Unknown},
		"idle":           {func(c *Cluster) { c.Partitions[0].Rate, c.Partitions[1].Rate = 0, 0 }, 3, Unknown},
		"a rate missing": {func(c *Cluster) { c.Partitions[0].HasRate = false }, 3, Unknown},
		"unknown state":  {func(c *Cluster) { c.LacksState = true }, 3, Unknown},
		"one is silent":  {func(c *Cluster) { c.Brokers[5].Dirs = nil }, 3, Unknown},
		"one is small":   {func(c *Cluster) { c.Brokers[5].Dirs[0] = newDir("/a", 160) }, 5, Yes},
		"equal zones": {func(c *Cluster) {
			c.Partitions[0].Rate = 70
			for i := range c.Brokers {
				c.Brokers[i].Zone = fmt.Sprint(i % 3)
			}
		}, 6, No},
	} {
		c := newCluster(make([]string, 6)...)
		c.add(10, 10, 1, 2, 3)
		c.add(10, 10, 4, 5, 6)
		x.change(c)
		need := Assess(c, Options{Failures: 1}).Need
		expect(t, name, need.Brokers, x.brokers)
		expect(t, name, need.CanRemove, x.remove)
	}
}

func TestRemovalKeepsEveryZone(t *testing.T) {
	c := newCluster("a", "a", "b", "c")
	c.add(10, 10, 1, 3, 4)
	c.Voters = []int32{1, 2, 9} // which makes the others the first choice
	if need := Assess(c, Options{}).Need; need.CanRemove != Yes || need.Removable > 2 {
		t.Errorf("%+v", need)
	}
}

func TestDrainedBrokerIsNoSpare(t *testing.T) {
	c := newCluster("", "", "", "")
	c.add(10, 10, 1, 2)
	c.Brokers[3].IsDrained, c.Voters = true, []int32{4, 8, 9} // which makes the others the first choice
	need := Assess(c, Options{Failures: 2}).Need
	expect(t, "brokers", need.Brokers, 3)
	expect(t, "removable", need.Removable, 4)
}

func TestBrokerOfHiddenTopicsIsNotEmpty(t *testing.T) {
	c := newCluster("", "")
	c.LacksState = true
	expect(t, "rebuilt replicas", Assess(c, Options{}).lossOf(1).RebuiltFits, Unknown)
}

func TestNothingMeasuredIsNotZero(t *testing.T) {
	c := newCluster("", "")
	p := c.add(0, 0, 1, 2)
	p.HasSize, p.HasRate, c.Brokers[0].Dirs, c.Brokers[1].Dirs = false, false, nil, nil
	r := Assess(c, Options{Capacity: 1000, Network: 10})
	text, err := json.Marshal([]any{r.Total, r.Topics, r.Disks, r.Reads})
	if err != nil || strings.Contains(string(text), ":0") || r.Need.Brokers != 0 || r.lossOf(1).Survivor != nil {
		t.Errorf("%v %s %+v", err, text, r)
	}
}

// BenchmarkJudge judges 100,000 partitions of three replicas, which may take 10 s.
func BenchmarkJudge(b *testing.B) {
	for _, x := range []struct{ brokers, zones int }{{6, 3}, {100, 1}, {100, 3}, {1000, 3}, {1000, 100}, {1000, 1000}} {
		b.Run(fmt.Sprintf("%d brokers in %d zones", x.brokers, x.zones), func(b *testing.B) {
			c := newCluster(make([]string, x.brokers)...)
			for i := range c.Brokers {
				c.Brokers[i].Zone, c.Brokers[i].Dirs[0] = fmt.Sprint(i%x.zones), newDir("/a", 1e12)
			}
			r := rand.New(rand.NewPCG(1, 0))
			for range 100_000 {
				first := r.IntN(x.brokers)
				replica := func(i int) int32 { return int32((first+i)%x.brokers + 1) }
				c.add(r.Int64N(1e6), int64(1000*math.Exp(2*r.NormFloat64())), replica(0), replica(1), replica(2))
			}
			for b.Loop() {
				Assess(c, Options{Growth: 0.5, Network: 1e9})
			}
			if took := b.Elapsed() / time.Duration(b.N); took > 10*time.Second {
				b.Errorf("it took %v", took)
			}
		})
	}
}
