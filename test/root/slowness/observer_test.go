package slowness

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/metadata/slowness"
	"weir/test/harness/drains"
)

const (
	roundInterval = 500 * time.Millisecond
	reportTimeout = 3 * time.Second // outlasts a hiccup, because a missing report could tip a verdict
)

// observer collects the brokers' reports in rounds. The maps have brokers as keys.
type observer struct {
	stop func()

	mu        sync.Mutex
	rounds    int
	judged    map[int32]int    // the rounds in which enough leaders had an opinion of it for a verdict
	reported  map[int32]int    // the rounds in which any leader found it slow
	verdicts  map[int32]string // the evidence for the first one
	drained   map[int32]bool
	lastError error
}

func startObserver(t *testing.T, client *kgo.Client) *observer {
	o := &observer{
		judged: map[int32]int{}, reported: map[int32]int{}, verdicts: map[int32]string{}, drained: map[int32]bool{},
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for pace := time.Tick(roundInterval); ctx.Err() == nil; <-pace {
			o.judge(o.collect(t.Context(), client))
		}
	})
	o.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(o.stop)
	return o
}

// collect leaves out brokers that do not respond.
func (o *observer) collect(ctx context.Context, client *kgo.Client) map[int32]slowness.Report {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	reports := map[int32]slowness.Report{}
	var asking sync.WaitGroup
	for id := int32(1); id <= brokers; id++ {
		asking.Go(func() {
			report, err := drains.ReadSlowness(ctx, client, id)
			if err != nil {
				o.noteError(err)
				return
			}
			state, err := drains.Read(ctx, client, id)
			o.noteError(err)
			o.mu.Lock()
			defer o.mu.Unlock()
			reports[id] = report
			for drained := range state.Drained {
				o.drained[drained] = true
			}
		})
	}
	asking.Wait()
	return reports
}

func (o *observer) noteError(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil {
		o.lastError = err
	}
}

func (o *observer) judge(reports map[int32]slowness.Report) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.rounds++
	summaries := map[int32]slowness.Summary{}
	opinions, isReported := map[int32]int{}, map[int32]bool{}
	for reporter, report := range reports {
		summary := report.Summarize()
		summaries[reporter] = summary
		for _, id := range slices.Concat(summary.Slow, summary.Normal, summary.Busy) {
			opinions[id]++
		}
		for _, id := range summary.Slow {
			isReported[id] = true
		}
	}
	for id, count := range opinions {
		if count >= 2 {
			o.judged[id]++
		}
		if isReported[id] {
			o.reported[id]++
		}
	}
	for _, v := range slowness.FindSlow(summaries) {
		if o.verdicts[v.Broker] == "" {
			o.verdicts[v.Broker] = fmt.Sprintf("at %s, from %+v", time.Now().Format(time.TimeOnly), reports)
		}
	}
}

// listFindings returns the brokers that have had a verdict, and those that were drained.
func (o *observer) listFindings() (slow, drained []int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Sorted(maps.Keys(o.verdicts)), slices.Sorted(maps.Keys(o.drained))
}

// expectNothing ends the observation. It fails on any finding, and if a verdict was mostly impossible.
func (o *observer) expectNothing(t *testing.T) {
	t.Helper()
	o.stop()
	t.Logf("of %d rounds, each broker could be judged in %v, and was reported as slow in %v",
		o.rounds, o.judged, o.reported)
	for id := int32(1); id <= brokers; id++ {
		if o.verdicts[id] != "" {
			t.Errorf("broker %d was found slow %s", id, o.verdicts[id])
		}
		if o.drained[id] {
			t.Errorf("broker %d was drained", id)
		}
		if o.judged[id] <= o.rounds/2 {
			t.Errorf("the leaders rarely had opinions of broker %d; the last error was %v", id, o.lastError)
		}
	}
}
