package capacity

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"weir/test/harness/testseed"
)

// The limits hold for rates, so the seeds are fixed: a small random sample could miss them by chance.
var (
	firstDisk = flag.Uint64("first-disk", 1, "the seed of the first random disk")
	diskCount = flag.Uint64("disks", 200, "the number of random disks")
)

// A random disk has been in use for a week. It is then watched for ten days.
const (
	startMs   = 7 * dayMs
	watchedMs = 10 * dayMs
)

type generator struct{ *rand.Rand }

func (g generator) between(low, high float64) float64 { return low + g.Float64()*(high-low) }

// scale returns a time whose logarithm is uniform.
func (g generator) scale(lowMs, highMs float64) int64 {
	return int64(math.Exp(g.between(math.Log(lowMs), math.Log(highMs))))
}

func (g generator) pickPattern(rate float64) pattern {
	switch g.IntN(4) {
	case 0:
		return steadily(rate)
	case 1:
		return nightly(rate, g.scale(hourMs, 4*hourMs), g.Int64N(dayMs))
	}
	return daily(rate, g.between(0.3, 1), g.Int64N(dayMs))
}

// pickTopic returns a topic that keeps about so many bytes on average.
func (g generator) pickTopic(name string, bytes float64) *modelTopic {
	t := newTopic(name, nil)
	t.replicas = 1 + g.IntN(12)
	turnoverMs := g.scale(12*hourMs, 7*dayMs)
	switch g.IntN(5) {
	case 0:
		t.retention.Bytes = int64(bytes) / int64(t.replicas)
	case 1:
		t.keys = int64(bytes/1.5) / int64(t.replicas)
	case 2: // tiered
		turnoverMs = g.scale(hourMs, dayMs)
		t.retention.Ms = turnoverMs
	default:
		t.retention.Ms = turnoverMs
	}
	t.writes = g.pickPattern(bytes * 1000 / float64(max(turnoverMs, 12*hourMs)))
	return t
}

// pickDisk returns a disk that is 30 to 75 % full on average, with up to three bursts of 1 to 5 % each.
func (g generator) pickDisk() *modelDisk {
	d := newDisk()
	d.stepMs = 150_000
	count := 3 + g.IntN(6)
	bytes := g.between(0.3, 0.75) * float64(d.total) / float64(count)
	for i := range count {
		d.topics = append(d.topics, g.pickTopic(fmt.Sprint("t", i), bytes*g.between(0.3, 1.7)))
	}
	for range g.IntN(4) {
		t := d.topics[g.IntN(count)]
		atMs, lengthMs := startMs+g.Int64N(watchedMs), g.scale(5*minuteMs, 2*hourMs)
		t.writes = t.writes.plus(steadily(g.between(0.01, 0.05)*fillsIn(lengthMs)).between(atMs, atMs+lengthMs))
	}
	return d
}

// addChange lets something go wrong at a time. It may or may not fill the disk.
func (g generator) addChange(d *modelDisk, atMs int64) {
	t, rate := d.topics[0], fillsIn(g.scale(4*hourMs, 7*dayMs))
	switch g.IntN(4) {
	case 0:
		d.topics = append(d.topics, newTopic("new", steadily(rate).from(atMs)).keepFor(7*dayMs))
	case 1:
		t.writes = t.writes.plus(daily(rate, g.between(0, 0.5), g.Int64N(dayMs)).from(atMs))
	case 2: // uploads fail, or keys never repeat
		t.writes, t.stuckFromMs = t.writes.plus(steadily(rate).from(atMs)), atMs
	case 3:
		for i := range 10 {
			d.topics = append(d.topics, newTopic(fmt.Sprint("new", i), steadily(rate/10).from(atMs)))
		}
	}
}

// tally counts the disks that fill after the change, and those that never fill.
type tally struct{ filling, inTime, others, announced int }

// watch judges one disk, whose broker has been running for some time. A warning is in time if it shows after the
// change, while a quarter of the time is left.
func (c *tally) watch(seed uint64, uptimeMs int64) {
	g := generator{rand.New(rand.NewPCG(seed, 0))}
	d := g.pickDisk()
	changeMs := startMs + g.Int64N(3*dayMs)
	if seed%2 == 0 {
		g.addChange(d, changeMs)
	}
	for d.nowMs < startMs-uptimeMs {
		d.write()
	}
	d.run(uptimeMs)
	var warnedMs int64 // the first after the change, or else the last before it
	for d.room() > 0 && d.nowMs < startMs+watchedMs {
		d.step()
		if d.nowMs%(10*minuteMs) == 0 && warnedMs <= changeMs && d.forecast().FullInMs > 0 {
			warnedMs = d.nowMs
		}
	}
	switch {
	case d.room() > 0:
		c.others++
		if warnedMs > 0 {
			c.announced++
		}
	case d.nowMs > changeMs:
		c.filling++
		if warnedMs > changeMs && d.nowMs-warnedMs >= (d.nowMs-changeMs)/4 {
			c.inTime++
		}
	}
}

func TestRandomDisks(t *testing.T) {
	for name, c := range map[string]struct {
		uptimeMs     int64
		falsePercent int
	}{
		"after two days": {2 * dayMs, 2},
		// A large nightly job looks like a runaway when the broker sees it for the first time.
		"from the start": {0, 6},
	} {
		t.Run(name, func(t *testing.T) {
			if testseed.Scale(c.uptimeMs > 0, false) { // the rates hold only for all disks, so a sample is one case
				t.Skip("slow: make test-sweeps runs it")
			}
			var got tally
			for i := range *diskCount {
				got.watch(*firstDisk+i, c.uptimeMs)
			}
			t.Logf("%d of %d that fill were announced in time, and %d of %d others",
				got.inTime, got.filling, got.announced, got.others)
			isBalanced := min(got.filling, got.others) > int(*diskCount)/4
			if !isBalanced || 100*got.inTime < 95*got.filling || 100*got.announced > c.falsePercent*got.others {
				t.Fail()
			}
		})
	}
}
