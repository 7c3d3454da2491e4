package slowness

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestScenarios runs testdata/*.txt, in which every broker leads and all the others follow it. Commands:
//
//	cluster brokers=4 [racks=(a,a,b,b)]   begins again
//	run seconds=10 [repeat=N]             with rules below it; prints each change of the verdict
//	restart id=4 [host=NAME]
//
// A rule is "LEADERS>FOLLOWERS key=value …", where each side is * or a list such as 1,2. Later rules override earlier
// ones. The keys are wait and rtt in ms, mb for the MiB fetched, and only=N for the first N seconds of a repetition.
// wait=- means no writes. Without a rule a wait takes 1 ms and a round trip 0.2 ms.
// "ID traffic=MiB" gives a broker's own traffic. Run with -rewrite to record the results, then read the diff.
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, new(cluster).run)
	})
}

type node struct {
	Sample
	observer Observer
}

type cluster struct {
	nodes   []*node
	verdict string
}

func (c *cluster) run(t *testing.T, d *datadriven.TestData) string {
	switch d.Cmd {
	case "cluster":
		var count int
		var racks []string
		d.ScanArgs(t, "brokers", &count)
		d.MaybeScanArgs(t, "racks", &racks)
		*c = cluster{verdict: "[]"}
		for i := range count {
			c.nodes = append(c.nodes, &node{Sample: Sample{Broker: int32(i + 1)}})
			if racks != nil {
				c.nodes[i].Rack = racks[i]
			}
		}
	case "restart":
		var id int
		d.ScanArgs(t, "id", &id)
		n := c.nodes[id-1]
		d.MaybeScanArgs(t, "host", &n.Host)
		n.Epoch++
		n.observer = Observer{}
	case "run":
		seconds, repeat := 0, 1
		d.ScanArgs(t, "seconds", &seconds)
		d.MaybeScanArgs(t, "repeat", &repeat)
		var out strings.Builder
		for second := range seconds * repeat {
			if verdict := c.step(t, d.Input, second%seconds); verdict != c.verdict {
				c.verdict = verdict
				fmt.Fprintf(&out, "after %d s: %s\n", second+1, verdict)
			}
		}
		return out.String()
	default:
		d.Fatalf(t, "unknown command %q", d.Cmd)
	}
	return ""
}

func (c *cluster) step(t *testing.T, rules string, second int) string {
	summaries := map[int32]Summary{}
	for _, leader := range c.nodes {
		var samples []Sample
		for _, follower := range c.nodes {
			if follower == leader {
				continue
			}
			values := readRules(t, rules, second, leader.Broker, follower.Broker)
			s := follower.Sample
			s.IsNear = s.Rack != "" && s.Rack == leader.Rack
			s.Wait, s.HasWait = time.Duration(values["wait"]*1e6), values["wait"] >= 0
			s.RoundTrip, s.Bytes = time.Duration(values["rtt"]*1e6), int64(values["mb"]*(1<<20))
			samples = append(samples, s)
		}
		r := Report{Peers: leader.observer.Step(samples)}
		r.BytesPerSecond = int64(readRules(t, rules, second, leader.Broker, 0)["traffic"] * (1 << 20))
		summaries[leader.Broker] = r.Summarize()
	}
	return fmt.Sprintf("%+v", FindSlow(summaries))
}

func readRules(t *testing.T, rules string, second int, leader, follower int32) map[string]float64 {
	matches := func(list string, id int32) bool {
		return list == "*" || list == "" || slices.Contains(strings.Split(list, ","), fmt.Sprint(id))
	}
	values := map[string]float64{"wait": 1, "rtt": 0.2}
	for line := range strings.Lines(rules) {
		words := strings.Fields(line)
		leaders, followers, _ := strings.Cut(words[0], ">")
		if !matches(leaders, leader) || !matches(followers, follower) {
			continue
		}
		for _, word := range words[1:] {
			key, text, _ := strings.Cut(word, "=")
			value, err := strconv.ParseFloat(strings.Replace(text, "-", "-1", 1), 64)
			if err != nil {
				t.Fatal(err)
			}
			if key == "only" && second >= int(value) {
				break
			}
			values[key] = value
		}
	}
	return values
}

func TestCause(t *testing.T) {
	healthy := LocalStats{DiskMs: 0.2, LateMs: 1}
	for name, c := range map[string]struct {
		own, other LocalStats
		want       Cause
	}{
		"nothing stands out":       {healthy, healthy, Network},
		"slow writes":              {LocalStats{DiskMs: 50, LateMs: 1}, healthy, Disk},
		"late timers":              {LocalStats{DiskMs: 1, LateMs: 50}, healthy, Processor},
		"pauses lengthen writes":   {LocalStats{DiskMs: 20, LateMs: 50}, healthy, Processor},
		"all disks are that slow":  {LocalStats{DiskMs: 12}, LocalStats{DiskMs: 10}, Network},
		"all timers are that late": {LocalStats{LateMs: 12}, LocalStats{LateMs: 10}, Network},
	} {
		if got := FindCause(c.own, []LocalStats{healthy, c.other}); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestLocalStatsForgetOldWindows(t *testing.T) {
	var p LocalWindows
	got := p.Step(Window{Bytes: 100, Disk: 12 * time.Millisecond, Late: 24 * time.Millisecond})
	for range busyWindows - 1 {
		got = p.Step(Window{Bytes: 10})
	}
	if want := (LocalStats{BytesPerSecond: 100, DiskMs: 1, LateMs: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got, want := p.Step(Window{}), (LocalStats{BytesPerSecond: 10}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestRepeatedOpinionCountsOnce(t *testing.T) {
	if got := FindSlow(map[int32]Summary{1: {Slow: []int32{2, 2}}, 2: {Slow: []int32{2}}}); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}
