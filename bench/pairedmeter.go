package bench

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sync/errgroup"
)

// reading is the state of a cluster's counters at one moment.
type reading struct {
	at        time.Time
	records   int64
	cpu       float64 // seconds, with the compilers'
	compiling float64
}

// span is what a cluster did between two readings.
type span struct {
	records int64
	seconds float64
	usage   usage
}

func (r reading) since(before reading) span {
	return span{
		records: r.records - before.records,
		seconds: r.at.Sub(before.at).Seconds(),
		usage:   usage{Seconds: r.cpu - before.cpu, Compiling: r.compiling - before.compiling},
	}
}

// readClocks returns a reading without records.
func (c *contender) readClocks() (reading, error) {
	r := reading{at: time.Now()}
	for _, id := range c.compilerIDs {
		seconds, err := readThreadSeconds(id)
		if err != nil {
			return reading{}, err
		}
		r.compiling += seconds
	}
	var err error
	r.cpu, err = cpuSeconds(c.pids())
	return r, err
}

// readThreadSeconds returns a thread's CPU time. The ticks of its stat file are too coarse for a read of one second.
func readThreadSeconds(id int) (float64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", id))
	if err != nil {
		return 0, err
	}
	var nanos float64
	_, err = fmt.Sscan(string(text), &nanos)
	return nanos / 1e9, err
}

// putSpan records the rate and the CPU time, without the compilers', of records of 1 KiB or of small ones.
func (c *contender) putSpan(s span, rateName, cpuName string, small bool) {
	c.Helper()
	if s.records <= 0 {
		c.Fatalf("%s handled no record in %.1f s", c.side, s.seconds)
	}
	c.usage = append(c.usage, s.usage)
	records, cpu := float64(s.records), s.usage.Seconds-s.usage.Compiling
	if small {
		c.put(figure{Name: rateName, Unit: "records/s", More: true}, records/s.seconds)
		c.put(figure{Name: cpuName, Unit: "µs/record"}, 1e6*cpu/records)
		return
	}
	bytes := records * largeValueBytes
	c.put(figure{Name: rateName, Unit: "MB/s", More: true}, bytes/1e6/s.seconds)
	c.put(figure{Name: cpuName, Unit: "s/GB"}, cpu/(bytes/gb))
}

// recordCounter counts the committed records of a topic. A capped broker can take long to respond, so the counter keeps
// its connections and asks all leaders at once.
type recordCounter struct {
	topic   topic
	leaders []*conn // in the order of topic.byLeader
}

func (b *Bench) newRecordCounter(tp topic) *recordCounter {
	counter := &recordCounter{topic: tp}
	for _, led := range tp.byLeader() {
		leader, err := dial(tp.leaders[led[0]])
		b.check(err)
		counter.leaders = append(counter.leaders, leader)
	}
	return counter
}

func (r *recordCounter) count() (int64, error) {
	ends := make([]int64, r.topic.partitions)
	var requests errgroup.Group
	for i, led := range r.topic.byLeader() {
		requests.Go(func() error { return r.leaders[i].offsets(r.topic, led, -1, ends) })
	}
	err := requests.Wait()
	return sum(ends), err
}

func (r *recordCounter) close() {
	for _, leader := range r.leaders {
		leader.close()
	}
}
