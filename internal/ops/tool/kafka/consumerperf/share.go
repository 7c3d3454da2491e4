package consumerperf

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/perf"
)

func shareSyntax() *cli.Jopt {
	return &cli.Jopt{
		About:         "Measures how fast records are read by members of a share group.",
		AlwaysChanges: true,
		Needs:         []string{"bootstrap-server", "topic"},
		Options: slices.Concat(shared(), []cli.Option{
			{Name: "topic", Arg: "topic", Help: "(required) the topic to read"},
			{Name: "threads", Arg: "n", Help: "how many members share the work (1)"},
			{Name: "show-consumer-stats", Help: "print a line for each member"},
		}),
		Examples: []string{"--bootstrap-server 127.0.0.1:9092 --topic jobs --num-records 100000 --threads 4"},
	}
}

// ShareCommand is kafka-share-consumer-perf-test.
func ShareCommand() cli.Command {
	return cli.NewCommand("share-consumer-perf-test", "Measure how fast records are read by a share group", shareSyntax, runShare)
}

func runShare(ctx context.Context, e *cli.Env, g *cli.Given) error {
	o, err := read(e, g, "group.id", g.Or("group", "perf-share-consumer"))
	if err != nil {
		return err
	}
	threads, err := g.Int("threads", 1)
	if err != nil {
		return err
	}
	if threads < 1 {
		return cli.Failf("--threads must be at least 1")
	}
	if g.Has("group") {
		o.props["group.id"] = g.Value("group")
	}
	if !g.Has("hide-header") {
		e.Println("start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms")
	}
	return share(ctx, e, g, o, threads)
}

const shareClientID = "perf-share-consumer-client"

// member is one consumer of the share group.
type member struct {
	*client.Consumer
	*meter
	id string
}

func share(ctx context.Context, e *cli.Env, g *cli.Given, o *options, threads int) error {
	start := time.Now()
	traffic := perf.NewTraffic()
	var members []*member
	defer func() {
		for _, m := range members {
			m.Close()
		}
	}()
	for i := range threads {
		m := &member{meter: &meter{start: start, shown: start, live: e.Progress("records", o.records)}, id: shareClientID}
		if threads > 1 {
			m.id = fmt.Sprintf("%s-%d", shareClientID, i+1)
		}
		var more []kgo.Opt
		if g.Has("print-metrics") {
			more = append(more, traffic.Hook())
		}
		var err error
		if m.Consumer, err = client.NewConsumer(e, client.Options{Bootstrap: g.Value("bootstrap-server"), Name: m.id}, maps.Clone(o.props),
			client.Subscription{Topic: g.Value("topic"), Share: true}, more...); err != nil {
			return err
		}
		members = append(members, m)
	}
	enough := together(ctx, e, o, members, g.Has("show-detailed-stats"))
	for _, m := range members {
		if m.err != nil {
			return m.err
		}
	}
	if !enough && ctx.Err() == nil {
		o.tooFew(e)
	}
	end := time.Now()
	var all amount
	for i, m := range members {
		all.records, all.bytes = all.records+m.records, all.bytes+m.bytes
		if g.Has("show-consumer-stats") {
			e.Printf("Share consumer %d having client id %s consumption metrics- %s\n", i+1, m.id, shareLine(o, m.amount, m.amount, start, end))
		}
	}
	e.Println(shareLine(o, all, all, start, end))
	if g.Has("print-metrics") {
		traffic.Print(e, "consumer", shareClientID)
	}
	return nil
}

// together lets all members read until they have enough between them.
func together(ctx context.Context, e *cli.Env, o *options, members []*member, detailed bool) bool {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var total atomic.Int64
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() {
			var last int64
			for total.Load() < o.records {
				// One poll at a time: what the others have read counts.
				if !m.read(ctx, m.Consumer, o, m.records+1, func(now time.Time) {
					if detailed {
						e.Printf("%s for share consumer %d\n", shareLine(o, m.amount, m.last(), m.shown, now), i+1)
					}
				}) {
					return
				}
				total.Add(m.records - last)
				last = m.records
			}
			stop()
		})
	}
	wg.Wait()
	return total.Load() >= o.records
}

// shareLine shows what was read in all, and the rates of a part of it.
func shareLine(o *options, all, a amount, start, end time.Time) string {
	took := end.Sub(start)
	mb := float64(a.bytes) / perf.MB
	return fmt.Sprintf("%s, %s, %.4f, %.4f, %.4f, %d, %d", o.date.Of(start), o.date.Of(end), float64(all.bytes)/perf.MB, perf.Rate(mb, took), perf.Rate(float64(a.records), took),
		all.records, took.Milliseconds())
}
