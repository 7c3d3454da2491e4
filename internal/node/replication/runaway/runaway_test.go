package runaway

import (
	"fmt"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/node/measure/capacity"
)

const volume = 1000 * gb

// newFillingDisk returns a disk with 6 % of room, which is mostly filled by logs.
func newFillingDisk() *modelDisk {
	d := newModelDisk()
	d.addArchive(600 * gb)
	d.leave(volume, 6)
	return d
}

func requireAdmitted(t *testing.T, d *modelDisk, topics ...*modelTopic) {
	t.Helper()
	for _, topic := range topics {
		if topic.highest >= LeadersRefuse {
			t.Errorf("%s was refused; the room is %.2f %%", topic.name, d.roomPercent())
		}
	}
}

func requireStopped(t *testing.T, d *modelDisk, leastPercent, mostPercent float64, topics ...*modelTopic) {
	t.Helper()
	for _, topic := range topics {
		if topic.level < LeadersRefuse {
			t.Errorf("%s is not refused", topic.name)
		}
	}
	if room := d.roomPercent(); room < leastPercent || room > mostPercent {
		t.Errorf("the room is %.2f %%, want %v to %v", room, leastPercent, mostPercent)
	}
}

func TestLaptopIsNeverRefused(t *testing.T) {
	d := newModelDisk()
	d.addArchive(100 * gb)
	load := d.add("load", 3, 20*mb, keep(-1, -1))
	d.leave(volume, 3)
	d.run(25 * minuteMs)
	if load.highest != Free || d.roomPercent() > 0.2 {
		t.Errorf("level %d at %.2f %% of room", load.highest, d.roomPercent())
	}
}

func TestVolumeOfUnknownSizeIsNeverRefused(t *testing.T) {
	d := newModelDisk()
	load := d.add("load", 3, 20*mb, keep(-1, -1))
	d.run(minuteMs)
	if verdicts := d.guard.Step(d.nowMs, d.read()); load.highest != Free || len(d.guard.accounts) > 0 {
		t.Errorf("got %v", verdicts)
	}
}

// The partitions roll together, so the topic rises and falls by 6 % of the volume.
func TestSawtoothThatExceedsTheRoomIsNotRefused(t *testing.T) {
	for name, retention := range map[string]capacity.Retention{"size": keep(2*gb, -1), "age": keep(-1, 2*hourMs)} {
		t.Run(name, func(t *testing.T) {
			d := newModelDisk()
			d.addArchive(500 * gb)
			steady := d.add("steady", 60, 17*mb, retention)
			d.run(6 * hourMs)
			d.total, d.others = volume, volume-d.peak-gb/10
			d.run(3 * hourMs)
			requireAdmitted(t, d, steady)
			if steady.highest != Suspect {
				t.Error("the scenario is too easy")
			}
		})
	}
}

func TestNewTopicIsRefusedOnlyIfItsCeilingDoesNotFit(t *testing.T) {
	for name, c := range map[string]struct {
		written   int // of 50 partitions
		retention capacity.Retention
		fits      bool
	}{
		"by size":                 {28, keep(gb, -1), true},
		"one busy partition":      {1, keep(55*gb, -1), true},
		"by age":                  {1, keep(-1, 48*minuteMs), true},
		"too large":               {1, keep(70*gb, -1), false},
		"kept too long":           {1, keep(-1, 70*minuteMs), false},
		"its segments do not fit": {50, capacity.Retention{Bytes: gb / 10, Ms: -1, SegmentBytes: 2 * gb}, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := newFillingDisk()
			c.retention.SegmentMs = 168 * hourMs
			topic := d.add("new", 50, 0, c.retention)
			for _, l := range topic.logs[:c.written] {
				l.rate = 20 * mb / int64(c.written)
			}
			d.run(55 * minuteMs)
			if c.fits {
				requireAdmitted(t, d, topic)
			} else {
				requireStopped(t, d, 1.5, 2, topic)
			}
		})
	}
}

func TestReplicaThatCatchesUpIsNotRefused(t *testing.T) {
	d := newFillingDisk()
	moved := d.add("moved", 2, 20*mb, keep(-1, -1))
	moved.logs[0].rate, moved.logs[0].behind = 20*mb, true
	moved.logs[1].rate = mb / 10
	d.run(48 * minuteMs)
	moved.logs[0].rate, moved.logs[0].behind = mb/10, false
	d.run(10 * minuteMs)
	requireAdmitted(t, d, moved)
}

func TestSmallTopicIsNotRefusedWhenSomethingElseFillsTheDisk(t *testing.T) {
	d := newFillingDisk()
	small := d.add("small", 1, mb/10, keep(-1, -1))
	for d.room() > 0 {
		d.others += d.room()/10 + mb
		d.step()
	}
	requireAdmitted(t, d, small)
}

func TestBlocksThatAreReservedForRootCauseNoRefusal(t *testing.T) {
	d := newFillingDisk()
	d.leave(volume, 0)
	topic := d.add("topic", 1, 20*mb, keep(-1, -1))
	d.run(10 * minuteMs)
	requireAdmitted(t, d, topic)
}

func TestGrowthIntoPreallocatedSpaceIsNotRefused(t *testing.T) {
	d := newFillingDisk()
	topic := d.add("topic", 1, 20*mb, keep(-1, -1))
	d.leave(volume, 1)
	for range 600 {
		d.others -= 20 * mb * stepMs / 1000
		d.step()
	}
	requireAdmitted(t, d, topic)
	d.run(hourMs)
	requireStopped(t, d, 0.45, 0.55, topic)
}

// The rate of the moment suggests a ceiling that does not fit, but as much expires as is written.
func TestSawtoothWithACycleIsNotRefused(t *testing.T) {
	d := newModelDisk()
	d.addArchive(500 * gb)
	steady := d.add("steady", 60, 17*mb, keep(-1, 2*hourMs))
	d.noise = func() float64 { return 0.25 + 1.5*float64(d.nowMs/hourMs%2) }
	d.run(8 * hourMs)
	d.total, d.others = volume, volume-d.peak-gb
	d.run(4 * hourMs)
	requireAdmitted(t, d, steady)
}

func TestRunawayIsRefusedUntilThereIsRoom(t *testing.T) {
	for name, makeRoom := range map[string]func(*modelDisk, *modelTopic){
		"a larger disk":       func(d *modelDisk, _ *modelTopic) { d.total += 50 * gb },
		"a little more room":  func(d *modelDisk, _ *modelTopic) { d.others -= 10 * gb },
		"a shorter retention": func(_ *modelDisk, t *modelTopic) { t.retention.Bytes = gb },
	} {
		t.Run(name, func(t *testing.T) {
			d := newFillingDisk()
			runaway := d.add("runaway", 4, 20*mb, keep(-1, 168*hourMs))
			bystander := d.add("bystander", 4, mb/100, keep(-1, -1))
			d.run(24 * hourMs)
			requireStopped(t, d, 1.8, 2, runaway)
			requireAdmitted(t, d, bystander)
			makeRoom(d, runaway)
			d.run(2 * stepMs)
			if runaway.level >= LeadersRefuse {
				t.Error("writes do not resume")
			}
		})
	}
}

func TestRefusalDoesNotMakeARunawayLookHarmless(t *testing.T) {
	d := newFillingDisk()
	runaway := d.add("runaway", 1, 20*mb, keep(-1, 12*hourMs))
	d.run(11 * hourMs)
	requireStopped(t, d, 1.9, 2, runaway)
}

func TestSteadyTopicThatRunsAwayIsRefused(t *testing.T) {
	const rollMs = 1000 * gb / (mb / 10) // both cases begin in the same phase of the sawtooth
	for name, c := range map[string]struct {
		uptimeMs    int64
		least, most float64
	}{
		"with a complete history": {9*hourMs + 75*rollMs, 0.5, 2},
		"soon after a start":      {9 * hourMs, 0.4, 0.5},
	} {
		t.Run(name, func(t *testing.T) {
			d := newModelDisk()
			d.addArchive(500 * gb)
			topic := d.add("topic", 100, 10*mb, keep(-1, 4*hourMs))
			d.run(c.uptimeMs)
			d.leave(volume, 6)
			topic.setRate(60 * mb)
			for topic.level < LeadersRefuse && d.room() > 0 {
				d.step()
			}
			requireStopped(t, d, c.least, c.most, topic)
		})
	}
}

func TestTopicWhoseRetentionIsStuckIsRefused(t *testing.T) {
	d := newFillingDisk()
	retention := keep(gb, -1)
	retention.CheckMs = minuteMs
	tiered := d.add("tiered", 1, 20*mb, retention)
	d.run(10 * minuteMs)
	tiered.isStuck = true
	d.run(2 * hourMs)
	requireStopped(t, d, 1.5, 2, tiered)
}

func TestSeveralRunawaysAreRefused(t *testing.T) {
	d := newFillingDisk()
	var runaways []*modelTopic
	for i := range 5 {
		runaways = append(runaways, d.add(fmt.Sprint("runaway", i), 2, 4*mb, keep(-1, -1)))
	}
	bystander := d.add("bystander", 1, mb/10, keep(-1, -1))
	d.run(2 * hourMs)
	requireStopped(t, d, 0.4, 0.7, runaways...)
	requireAdmitted(t, d, bystander)
}

func TestRestartHalvesTheRoomThatARunawayLeaves(t *testing.T) {
	d := newFillingDisk()
	runaway := d.add("runaway", 1, 20*mb, keep(-1, -1))
	d.run(hourMs)
	d.restart()
	d.run(hourMs)
	requireStopped(t, d, 0.9, 1, runaway)
}

// drawSteadyDisk returns a disk whose topics have long reached their retention.
func drawSteadyDisk(random *rng.Source) *modelDisk {
	d := newModelDisk()
	d.addArchive(600 * gb)
	d.noise = func() float64 { return 0.5 + float64(random.IntN(1001))/1000 }
	for i := range 1 + random.IntN(4) {
		partitions := 1 + random.IntN(25)
		retention := keep(-1, (30+random.Int64N(60))*minuteMs)
		if random.IntN(2) == 0 {
			retention = keep(random.Int64N(2*gb), 168*hourMs)
		}
		if random.IntN(4) == 0 {
			retention.SegmentBytes = 64 * mb
		}
		topic := d.add(fmt.Sprint("steady", i), partitions, int64(partitions)*mb/2, retention)
		topic.follows = random.IntN(3) == 0
		if isUneven := random.IntN(2) == 0; isUneven {
			for _, l := range topic.logs {
				l.rate += random.Int64N(mb)
			}
		}
	}
	d.run(3*hourMs + random.Int64N(hourMs))
	return d
}

func TestSteadyTopicsAreNeverRefused(t *testing.T) {
	const seeds = 60
	suspected := 0
	for seed := range uint64(seeds) {
		random := rng.New(seed)
		d := drawSteadyDisk(random)
		// At its peak the disk has between 4 % and 0.3 % of room.
		d.total, d.others = volume, volume-d.peak-3*gb-random.Int64N(37*gb)
		for range 3 {
			d.restart()
			d.run(random.Int64N(hourMs))
		}
		highest := Free
		for _, topic := range d.topics {
			highest = max(highest, topic.highest)
		}
		if highest >= LeadersRefuse {
			t.Errorf("seed %d: a steady topic was refused", seed)
		}
		if highest == Suspect {
			suspected++
		}
	}
	if suspected < seeds/10 {
		t.Errorf("only %d seeds came near a refusal", suspected)
	}
}

func TestOnlyTheRunawayAmongSteadyTopicsIsRefused(t *testing.T) {
	for seed := range uint64(25) {
		random := rng.New(seed)
		d := drawSteadyDisk(random)
		steady := d.topics
		d.leave(volume, 8)
		runaway := d.add("runaway", 1+random.IntN(20), (30+random.Int64N(100))*mb, keep(-1, 168*hourMs))
		for runaway.level < LeadersRefuse && d.room() > 0 {
			d.step()
		}
		if d.room() <= 0 {
			t.Errorf("seed %d: the disk is full", seed)
		}
		d.run(hourMs)
		requireAdmitted(t, d, steady...)
	}
}
