package capacity

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

// fillsIn returns the rate that fills the model's disk in some time.
func fillsIn(ms int64) float64 { return 1000 * gb / float64(ms) * 1000 }

// newLevelTopic returns a topic that keeps a part of the disk for a day.
func newLevelTopic(part float64) *modelTopic {
	return newTopic("invoices", steadily(part*fillsIn(dayMs))).keepFor(dayMs)
}

func listNames(f Forecast) (names []string) {
	for _, g := range f.Growing {
		names = append(names, g.Topic)
	}
	return names
}

func TestTimeAtHalfOfTheWay(t *testing.T) {
	const beginMs = 2 * dayMs
	newRunaway := func(name string, ms int64) *modelTopic {
		return newTopic(name, steadily(fillsIn(ms)).from(beginMs)).keepFor(30 * dayMs)
	}
	var many []*modelTopic
	for i := range 40 {
		many = append(many, newRunaway(fmt.Sprint("small-", i), 40*dayMs+int64(i)*hourMs))
	}
	stuck := newTopic("tiered", steadily(fillsIn(2*dayMs))).keepFor(hourMs)
	stuck.stuckFromMs = beginMs
	for name, topics := range map[string][]*modelTopic{
		"an hour":             {newRunaway("debug", 2*hourMs)},
		"five days":           {newRunaway("debug", 10*dayMs)},
		"many topics":         many,
		"one levels off":      {newRunaway("debug", dayMs), newRunaway("replay", dayMs).keepBytes(150 * gb)},
		"retention is stuck":  {stuck},
		"in daily waves":      {newTopic("clicks", daily(fillsIn(16*dayMs), 0.8, 0).from(beginMs))},
		"a job in each night": {newTopic("exports", nightly(fillsIn(24*dayMs), hourMs, 0).from(beginMs))},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDisk(append(topics, newLevelTopic(0.5))...)
			d.run(beginMs)
			half := d.room() / 2
			for d.room() > half {
				d.step()
			}
			f, madeMs := d.forecast(), d.nowMs
			d.runUntilUsed(1)
			if realMs := d.nowMs - madeMs; math.Abs(float64(f.FullInMs-realMs)) > 0.2*float64(realMs) {
				t.Errorf("full after %d minutes, but the forecast was %+v", realMs/minuteMs, f)
			}
			if len(f.Growing) == 0 || len(f.Growing) > maxNamed || slices.Contains(listNames(f), "invoices") {
				t.Errorf("named %v", listNames(f))
			}
		})
	}
}

// The manual gives these parts.
func TestWhenTheForecastComes(t *testing.T) {
	for beginMs, want := range map[int64]float64{0: 0.45, 2 * dayMs: 1.0 / 3} {
		d := newDisk(newTopic("debug", steadily(fillsIn(10*hourMs)).from(beginMs)))
		d.run(beginMs)
		found := d.room()
		for d.room() > 0 && d.forecast().FullInMs == 0 {
			d.step()
		}
		if taken := 1 - float64(d.room())/float64(found); math.Abs(taken-want) > 0.05 {
			t.Errorf("after %d hours: the forecast came at %.2f of the room, want %.2f", beginMs/hourMs, taken, want)
		}
	}
}

func TestNoWarning(t *testing.T) {
	compacted := newTopic("prices", steadily(fillsIn(2*dayMs)))
	compacted.keys = 300 * gb
	sawtooth := newTopic("wide", steadily(fillsIn(20*dayMs))).keepBytes(5 * gb)
	sawtooth.replicas = 100
	for name, c := range map[string]struct {
		topic *modelTopic
		// learnMs is the time without forecasts, in which a cycle looks like a runaway.
		learnMs int64
	}{
		"levels off by size": {topic: newTopic("new", steadily(fillsIn(hourMs))).keepBytes(600 * gb)},
		"levels off by time": {topic: newTopic("new", steadily(fillsIn(10*dayMs))).keepFor(6 * dayMs)},
		"a burst":            {topic: newTopic("import", steadily(fillsIn(hourMs)).between(dayMs, dayMs+8*minuteMs))},
		"a daily cycle":      {topic: newTopic("clicks", daily(fillsIn(dayMs), 1, 0)).keepFor(6 * hourMs)},
		"segments":           {topic: sawtooth},
		"slow growth":        {topic: newTopic("audit", steadily(fillsIn(100*dayMs)))},
		"compaction":         {topic: compacted, learnMs: 2 * dayMs},
		"a nightly job": {
			topic: newTopic("exports", nightly(fillsIn(2*dayMs), hourMs, 0)).keepFor(12 * hourMs), learnMs: 2 * dayMs,
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDisk(c.topic, newLevelTopic(0.25))
			d.run(c.learnMs)
			if warning := d.findWarning(12 * dayMs); warning != "" {
				t.Error(warning)
			}
		})
	}
}

func TestCopiesAreNoGrowth(t *testing.T) {
	d := newDisk()
	for i := range 14 {
		moved := newTopic(fmt.Sprint("moved-", i), steadily(fillsIn(10*hourMs)).between(0, d.nowMs+30*minuteMs))
		moved.isCopying = true
		d.topics = append(d.topics, moved)
		if warning := d.findWarning(30 * minuteMs); warning != "" {
			t.Fatal(warning)
		}
		moved.isCopying = false
	}
	if f := d.forecast(); d.room() > 400*gb || len(f.Growing) > 0 {
		t.Errorf("with %d bytes left: %+v", d.room(), f)
	}
}

func TestTopicsThatComeAndGo(t *testing.T) {
	d := newDisk()
	for i := range int64(30) {
		writes := steadily(fillsIn(8*hourMs)).between(i*hourMs, (i+1)*hourMs)
		d.topics = append(d.topics[max(len(d.topics)-3, 0):], newTopic(fmt.Sprint("hour-", i), writes))
		warning := d.findWarning(hourMs)
		if i > 12 && warning != "" {
			t.Fatal(warning)
		}
	}
}

func TestWarningEndsWithItsCause(t *testing.T) {
	debug := newTopic("debug", steadily(fillsIn(10*hourMs)))
	d := newDisk(debug)
	d.runUntilUsed(0.8)
	if d.forecast().FullInMs == 0 {
		t.Fatal("no warning")
	}
	debug.writes = steadily(fillsIn(1000 * hourMs))
	d.run(20 * minuteMs)
	if f := d.forecast(); f.FullInMs > 0 || !slices.Equal(listUnsettled(f), []string{"debug"}) {
		t.Errorf("after a quota: %+v", f)
	}

	debug.writes = steadily(fillsIn(10 * hourMs))
	d.run(hourMs)
	debug.retention.Bytes = debug.size + gb
	d.step()
	if f := d.forecast(); f.FullInMs > 0 {
		t.Errorf("after a retention: %+v", f)
	}
}

func TestRunawayAfterATrim(t *testing.T) {
	debug := newTopic("debug", steadily(fillsIn(10*hourMs)))
	d := newDisk(debug)
	d.runUntilUsed(0.98)
	debug.trim()
	d.runUntilUsed(0.5)
	if f := d.forecast(); f.FullInMs == 0 {
		t.Errorf("no warning at half of the way: %+v", f)
	}
}

func TestOtherFilesCountOnceTheyLast(t *testing.T) {
	d := newDisk(newTopic("debug", steadily(fillsIn(100*minuteMs))))
	d.run(50 * minuteMs)
	d.others = 400 * gb
	d.step()
	if f := d.forecast(); f.FullInMs < 45*minuteMs {
		t.Errorf("just after space was set aside: %+v", f)
	}
	d.run(6 * minuteMs)
	if f := d.forecast(); f.FullInMs == 0 || f.FullInMs > 4*minuteMs {
		t.Errorf("when it has stayed in use: %+v", f)
	}
}

func TestQuickerGrowthReplacesSlowGrowth(t *testing.T) {
	d := newDisk(newTopic("audit", steadily(fillsIn(10*dayMs))))
	d.run(5 * dayMs)
	d.topics = append(d.topics, newTopic("debug", steadily(fillsIn(2*hourMs))))
	d.run(30 * minuteMs)
	if f := d.forecast(); f.FullInMs == 0 || f.FullInMs > 40*minuteMs || f.Growing[0].Topic != "debug" {
		t.Errorf("%+v", f)
	}
}

func TestFullDiskNamesWhatFilledIt(t *testing.T) {
	invoices, debug := newLevelTopic(0.7), newTopic("debug", steadily(fillsIn(10*hourMs)).from(2*dayMs))
	d := newDisk(invoices, debug)
	d.runUntilUsed(1)
	invoices.writes, invoices.retention.Ms, debug.writes = steadily(0), -1, steadily(0)
	debug.isCopying = true // a full broker falls out of sync
	d.run(3 * hourMs)
	f := d.forecast()
	if f.FullInMs > 0 || !slices.Equal(listNames(f), []string{"debug"}) || f.Growing[0].Size != debug.size {
		t.Errorf("%+v", f)
	}
}

func TestTrickleDoesNotHideATopicThatLevelsOffAtTheEnd(t *testing.T) {
	debug := newTopic("debug", steadily(fillsIn(10*hourMs))).keepBytes(975 * gb)
	d := newDisk(debug, newTopic("heartbeats", steadily(1)))
	d.runUntilUsed(0.7)
	if f := d.forecast(); f.FullInMs < 2*hourMs || f.FullInMs > 4*hourMs {
		t.Errorf("%+v", f)
	}
}

func TestExtremeSettings(t *testing.T) {
	values := []int64{-1, 0, 1, math.MaxInt64}
	for i := range 4 * 4 * 4 {
		debug := newTopic("debug", steadily(fillsIn(hourMs)))
		d := newDisk(debug, newTopic("idle", steadily(0)), newTopic("heartbeats", steadily(1)))
		for range 70 {
			d.write()
			d.readings = []Topic{debug.read(), d.topics[1].read(), d.topics[2].read()}
			slack := max(values[i/16], 0)
			d.readings[0].Retention = Retention{values[i%4], values[i/4%4], slack, slack, slack, slack}
			d.history.Record(d.nowMs, d.total-d.room(), d.readings)
			f := d.forecast()
			if f.FullInMs < 0 || f.FullInMs > horizonMs || f.OtherFiles < 0 || f.Others.Grown < 0 {
				t.Fatalf("%+v: %+v", d.readings[0].Retention, f)
			}
		}
	}
}

func TestUnknownVolumeHasNoForecast(t *testing.T) {
	d := newDisk(newTopic("debug", steadily(fillsIn(hourMs))))
	if f := d.forecast(); f.WatchedMs != 0 {
		t.Errorf("before any reading: %+v", f)
	}
	d.run(31 * minuteMs)
	if f := d.history.Forecast(0, 0); f.FullInMs > 0 || f.WatchedMs != 30*minuteMs {
		t.Errorf("%+v", f)
	}
}

func TestHistoryIsBounded(t *testing.T) {
	d := newDisk(newLevelTopic(0.5), newTopic("idle", steadily(0)))
	d.stepMs = 2000
	d.run(10 * dayMs)
	for _, topic := range d.history.topics {
		if limit := map[string]int{"invoices": 70, "idle": 2}[topic.Name]; len(topic.points) > limit {
			t.Errorf("%s has %d points", topic.Name, len(topic.points))
		}
	}
	if f := d.forecast(); len(d.history.total.points) > 700 || f.WatchedMs < historyMs || f.WatchedMs > 9*dayMs {
		t.Errorf("%d points for %d hours", len(d.history.total.points), f.WatchedMs/hourMs)
	}
}

func TestHideTopics(t *testing.T) {
	growing := []Growth{{Topic: "secret", Grown: 7}, {Topic: "open", Grown: 5}}
	r := Report{Dirs: []Dir{{Forecast: Forecast{Growing: growing, Others: Others{Topics: 1, Grown: 1}}}}}
	r.HideTopics(func(topic string) bool { return topic == "open" })
	if f := r.Dirs[0].Forecast; !slices.Equal(listNames(f), []string{"open"}) || f.Others != (Others{2, 8}) {
		t.Errorf("%+v", f)
	}
}

// BenchmarkManyTopics has 100,000 topics of one partition, which all grow.
func BenchmarkManyTopics(b *testing.B) {
	d := newDisk()
	for i := range 100_000 {
		d.topics = append(d.topics, newTopic(fmt.Sprint("t", i), steadily(fillsIn(100_000*4*hourMs))))
	}
	d.run(2 * hourMs)
	b.Run("reading", func(b *testing.B) {
		for b.Loop() {
			d.nowMs++
			d.history.Record(d.nowMs, d.total-d.room(), d.readings)
		}
	})
	b.Run("forecast", func(b *testing.B) {
		for b.Loop() {
			if d.forecast().FullInMs == 0 {
				b.Fatal("no forecast")
			}
		}
	})
}
