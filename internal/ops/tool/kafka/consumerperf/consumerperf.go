// Package consumerperf holds the commands kafka-consumer-perf-test and kafka-share-consumer-perf-test: how fast records are read.
//
//	consumerperf.go  the first
//	share.go         the second
//	flags.go         what both have
package consumerperf

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/perf"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:   "Measures how fast records are read.",
		Changes: []string{"group"},
		Needs:   []string{"bootstrap-server"},
		Options: slices.Concat(shared(), []cli.Option{
			{Name: "topic", Arg: "topic", Help: "the topic to read"},
			{Name: "include", Arg: "regex", Help: "read all topics whose whole name matches"},
			{Name: "from-latest", Help: "a group without offsets begins with the next record, not with the oldest"},
		}),
		Examples: []string{"--bootstrap-server 127.0.0.1:9092 --topic load --num-records 1000000"},
	}
}

// Command is kafka-consumer-perf-test.
func Command() cli.Command {
	return cli.NewCommand("consumer-perf-test", "Measure how fast records are read", syntax, run)
}

const clientID = "perf-consumer-client"

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if g.Has("topic") == g.Has("include") {
		return cli.Failf("Exactly one of the following arguments is required: [topic], [include]")
	}
	o, err := read(e, g, "auto.offset.reset", "earliest")
	if err != nil {
		return err
	}
	if g.Has("from-latest") {
		o.props["auto.offset.reset"] = "latest"
	}
	if !g.Has("hide-header") {
		first := "start.time, end.time"
		if g.Has("show-detailed-stats") {
			first = "time, threadId"
		}
		e.Println(first + ", data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec")
	}
	o.props["group.id"] = g.Or("group", fmt.Sprintf("perf-consumer-%d", rand.N(100000)))
	return measure(ctx, e, g, o)
}

// joining counts the time that a member spends without an assignment.
type joining struct {
	mu    sync.Mutex // guards the rest: the group is managed by another goroutine
	since time.Time
	spent time.Duration
}

func (j *joining) assigned(context.Context, *kgo.Client, map[string][]int32) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.since.IsZero() {
		j.spent += time.Since(j.since)
		j.since = time.Time{}
	}
}

// so far is the time until now.
func (j *joining) soFar() time.Duration {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.since.IsZero() {
		return j.spent
	}
	return j.spent + time.Since(j.since)
}

func measure(ctx context.Context, e *cli.Env, g *cli.Given, o *options) error {
	start := time.Now()
	j := &joining{since: start}
	traffic := perf.NewTraffic()
	more := []kgo.Opt{kgo.OnPartitionsAssigned(j.assigned)}
	if g.Has("print-metrics") {
		more = append(more, traffic.Hook())
	}
	c, err := client.NewConsumer(e, client.Options{Bootstrap: g.Value("bootstrap-server"), Name: clientID}, o.props,
		client.Subscription{Topic: g.Value("topic"), Include: g.Value("include")}, more...)
	if err != nil {
		return err
	}
	m := &meter{start: start, shown: start, live: e.Progress("records", o.records)}
	detailed := func(now time.Time) {
		joined := j.soFar()
		m.line(e, m.last(), now.Sub(m.shown), joined-m.joined, o.date.Of(now)+", 0")
		m.joined = joined
	}
	if !g.Has("show-detailed-stats") {
		detailed = nil
	}
	enough := m.read(ctx, c, o, o.records, detailed)
	if m.err != nil {
		c.Close()
		return m.err
	}
	if !enough && ctx.Err() == nil {
		o.tooFew(e)
	}
	end := time.Now()
	if detailed == nil {
		m.line(e, m.amount, end.Sub(start), j.soFar(), o.date.Of(start)+", "+o.date.Of(end))
	}
	if g.Has("print-metrics") {
		traffic.Print(e, "consumer", clientID)
	}
	return c.Stop()
}

// line prints what was read in all, and the rates of a part of it: in the time that it took, and without that for the group.
func (m *meter) line(e *cli.Env, a amount, took, joined time.Duration, head string) {
	fetching := took - joined
	mb, n := float64(a.bytes)/perf.MB, float64(a.records)
	e.Printf("%s, %.4f, %.4f, %d, %.4f, %d, %d, %.4f, %.4f\n", head, float64(m.bytes)/perf.MB, perf.Rate(mb, took), m.records, perf.Rate(n, took),
		joined.Milliseconds(), fetching.Milliseconds(), perf.Rate(mb, fetching), perf.Rate(n, fetching))
}
