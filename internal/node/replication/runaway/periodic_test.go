package runaway

import (
	"fmt"
	"testing"

	"weir/test/harness/testseed"
)

const dayMs = 24 * hourMs

// job writes a load within an hour, once in each period. It gives up what is refused.
type job struct {
	bytes, periodMs, retentionMs int64
	trickle                      int64 // bytes per second between the loads
}

func (j job) run(d *modelDisk, topic *modelTopic, periods int64) {
	for range periods {
		topic.setRate(j.bytes * 1000 / hourMs)
		d.run(hourMs)
		topic.setRate(j.trickle)
		d.run(j.periodMs - hourMs)
	}
}

// settle runs the job for over eight days. Then it shrinks the disk, so that the job's peak leaves that much room.
func (j job) settle(percent float64) (*modelDisk, *modelTopic) {
	d := newModelDisk()
	d.addArchive(600 * gb)
	retention := keep(-1, j.retentionMs)
	retention.SegmentBytes = 64 * mb
	topic := d.add("export", 3, 0, retention)
	j.run(d, topic, 8*dayMs/j.periodMs+1)
	d.total = volume
	d.others = volume - d.peak - int64(float64(volume)*percent/100)
	return d, topic
}

func listJobs() map[string]job {
	jobs := map[string]job{
		"nightly":               {30 * gb, dayMs, 12 * hourMs, 0},
		"weekly":                {30 * gb, 7 * dayMs, 2 * dayMs, 0},
		"kept for several days": {30 * gb, dayMs, 60 * hourMs, 0},
		"with a trickle":        {30 * gb, dayMs, 12 * hourMs, mb / 10},
		"larger than the count": {100 * gb, dayMs, 12 * hourMs, 0},
	}
	return testseed.Scale(map[string]job{"nightly": jobs["nightly"]}, jobs)
}

func TestPeriodicLoadThatFitsIsNotRefused(t *testing.T) {
	for name, j := range listJobs() {
		for _, c := range []struct {
			percent  float64
			restarts bool
		}{{0.3, false}, {0.6, true}} {
			t.Run(fmt.Sprintf("%s %+v", name, c), func(t *testing.T) {
				d, topic := j.settle(c.percent)
				if c.restarts {
					d.restart()
				}
				j.run(d, topic, 2)
				requireAdmitted(t, d, topic)
				if topic.highest != Suspect {
					t.Error("the scenario is too easy")
				}
			})
		}
	}
}

func TestPeriodicLoadThatRunsAwayLeavesHalfOfItsUsualRoom(t *testing.T) {
	for name, j := range listJobs() {
		t.Run(name, func(t *testing.T) {
			d, topic := j.settle(1.6)
			j.run(d, topic, 1)
			topic.setRate(j.bytes * 1000 / hourMs)
			d.run(6 * hourMs)
			requireStopped(t, d, 0.7, 0.9, topic)
		})
	}
}

func TestPeriodicLoadThatDoesNotFitNeverFillsTheDisk(t *testing.T) {
	j := listJobs()["nightly"]
	for name, outgrow := range map[string]func(*modelDisk, *job){
		"the load grows":        func(_ *modelDisk, j *job) { j.bytes *= 2 },
		"others take its place": func(d *modelDisk, _ *job) { d.others += 15 * gb },
	} {
		t.Run(name, func(t *testing.T) {
			d, topic := j.settle(1)
			bystander := d.add("bystander", 1, mb/100, keep(gb/10, -1))
			bystander.retention.SegmentBytes = mb
			later := j
			outgrow(d, &later)
			d.peak = 0
			later.run(d, topic, 12)
			if least := d.total - d.others - d.peak; topic.highest < LeadersRefuse || least < gb {
				t.Errorf("the level was %d, and the least room %d MiB", topic.highest, least/mb)
			}
			requireAdmitted(t, d, bystander)
		})
	}
}

// Each deleted segment is a peak from which the topic has come down.
func TestRunawayGainsLittleFromItsOwnDeletions(t *testing.T) {
	d, topic := job{gb, dayMs, 12 * hourMs, mb / 10}.settle(6)
	topic.setRate(5 * mb)
	d.run(11 * hourMs)
	requireStopped(t, d, 1.8, 2, topic)
}
