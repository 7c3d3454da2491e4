package capacity

import (
	"math"
	"slices"
	"testing"
)

func listUnsettled(f Forecast) (names []string) {
	for _, g := range f.Growing {
		if !g.IsSettled {
			names = append(names, g.Topic)
		}
	}
	return names
}

func TestRefusedTopicStaysTheCause(t *testing.T) {
	rate := fillsIn(10 * hourMs)
	for name, prepare := range map[string]func(*modelDisk, *modelTopic){
		"without retention": func(*modelDisk, *modelTopic) {},
		"with retention":    func(_ *modelDisk, debug *modelTopic) { debug.keepFor(7 * dayMs) },
		"in one segment": func(_ *modelDisk, debug *modelTopic) {
			debug.keepBytes(gb).retention.SegmentBytes = 900 * gb
		},
		"trimmed before": func(d *modelDisk, debug *modelTopic) {
			debug.keepFor(7 * dayMs)
			d.runUntilUsed(0.98)
			debug.segments = debug.segments[50:]
			debug.size -= 50 * gb
		},
	} {
		t.Run(name, func(t *testing.T) {
			debug := newTopic("debug", steadily(rate).from(9*dayMs))
			d := newDisk(newLevelTopic(0.6), debug, newTopic("audit", steadily(fillsIn(1000*dayMs))))
			prepare(d, debug)
			d.runUntilUsed(0.98)
			debug.writes = steadily(0)
			stopMs := d.nowMs
			for _, ms := range []int64{30 * minuteMs, 6 * hourMs, 2 * dayMs} {
				d.run(ms)
				f := d.forecast()
				if !slices.Equal(listUnsettled(f), []string{"debug"}) {
					t.Fatalf("after %d minutes: %+v", (d.nowMs-stopMs)/minuteMs, f)
				}
				if g := f.Growing[0]; g.StoppedMs < d.nowMs-stopMs || f.MeasureRate(g) < rate/3 ||
					f.OtherFiles > 0 {
					t.Errorf("after %d minutes: %+v", (d.nowMs-stopMs)/minuteMs, f)
				}
			}
		})
	}
}

func TestSettledTopics(t *testing.T) {
	load := steadily(fillsIn(10 * hourMs))
	job := nightly(fillsIn(5*dayMs), hourMs, 0)
	trickle := steadily(fillsIn(10_000 * dayMs))
	for name, c := range map[string]struct {
		topic  *modelTopic
		others int64
		ms     int64
	}{
		"levelled by size":  {newTopic("t", load).keepBytes(950 * gb), 0, 2 * dayMs},
		"levelled by time":  {newTopic("t", load).keepFor(570 * minuteMs), 10 * gb, 2 * dayMs},
		"about to level":    {newTopic("t", load).keepBytes(900 * gb), 0, 530 * minuteMs},
		"a finished load":   {newTopic("t", load.between(0, 9*hourMs).plus(trickle)), 0, 11 * hourMs},
		"slow growth":       {newTopic("t", steadily(fillsIn(200*dayMs))), 850 * gb, 6 * dayMs},
		"a nightly upswing": {newTopic("t", job).keepFor(12 * hourMs), 680 * gb, 73 * hourMs},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDisk(c.topic)
			d.others = c.others
			d.run(c.ms)
			if f := d.forecast(); len(f.Growing) != 1 || !f.Growing[0].IsSettled {
				t.Errorf("%+v", f)
			}
		})
	}
}

func TestOtherFilesTakeTheLastSpace(t *testing.T) {
	for _, loadedMs := range []int64{6 * hourMs, 560 * minuteMs} {
		load := steadily(fillsIn(10*hourMs)).between(0, loadedMs)
		d := newDisk(newTopic("ledger", load.plus(steadily(fillsIn(10_000*dayMs)))))
		d.run(dayMs)
		d.others = d.room()
		d.run(hourMs)
		f := d.forecast()
		if len(listUnsettled(f)) > 0 || math.Abs(float64(f.OtherFiles-d.others)) > gb {
			t.Errorf("%+v", f)
		}
	}
}

func TestUnknownSpaceIsNoGrowth(t *testing.T) {
	var h History
	for i, used := range []int64{0, 900, 0, 900} {
		h.Record(int64(i), used, nil)
	}
	if f := h.Forecast(1000, 100); f.OtherFiles != 0 {
		t.Errorf("%+v", f)
	}
}
