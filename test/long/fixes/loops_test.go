package fixes

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/advice"
	"weir/test/harness/looping"
	"weir/test/harness/testnode"
)

// loopID would break a command that quotes it badly.
const loopID = `-it's $(false) "x"`

func limitLoop(finding string) advice.Step {
	return advice.Step{Finding: finding, Fix: "limit it with a quota"}
}

// sample calls f every 10 ms for a time.
func sample(d time.Duration, f func()) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-tick.C {
		f()
	}
}

func measureMedianWrite(t *testing.T, c *kgo.Client, d time.Duration) time.Duration {
	var took []time.Duration
	sample(d, func() {
		began := time.Now()
		if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "invoices"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		took = append(took, time.Since(began))
	})
	slices.Sort(took)
	return took[len(took)/2]
}

// With WEIR_TIMED=1 it also enforces the limits on the doctor's time and on the neighbour's median.
func TestQuotaProtectsTheNeighbourOfALoop(t *testing.T) {
	r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(1)})
	r.Run("weir topics $S --create --topic invoices")
	r.Topic("quiet", "1")
	// The long time includes the end of the quota's first window, after which the loop gets its share again.
	const end, short, long = 10, 4 * time.Second, 16 * time.Second
	address := r.Node(1).Addr
	neighbour := r.Node(1).Client(t, kgo.ClientID("neighbour"), kgo.ProducerLinger(0))
	atRest := measureMedianWrite(t, neighbour, short)
	for _, c := range []struct {
		finding string
		app     looping.App
	}{
		{"asks for metadata in a loop", looping.App{Request: looping.NewMetadata()}},
		{"commits offsets in a loop", looping.App{Request: looping.NewCommit("ledger", "quiet")}},
		{"fetches in a loop", looping.App{Request: looping.NewFetch("quiet", end, 0)}},
	} {
		c.app.ID, c.app.Connections = loopID+c.finding[:3], 24
		began := time.Now()
		loop := c.app.Start(t, address)
		beside := measureMedianWrite(t, neighbour, short)
		before := float64(loop.Responses.Load()) / short.Seconds()
		t.Logf("%+v", r.Await(c.finding))
		testnode.CheckDuration(t, "naming the client that "+c.finding, time.Since(began), 15*time.Second)
		r.Follow(limitLoop(c.finding))

		responses := loop.Responses.Load()
		limited := measureMedianWrite(t, neighbour, long)
		after := float64(loop.Responses.Load()-responses) / long.Seconds()
		t.Logf("%.0f, then %.0f requests a second; the neighbour's median: %v at rest, %v beside them, then %v",
			before, after, atRest, beside, limited)
		testnode.CheckDuration(t, "the median beside a client that "+c.finding, limited, 2*atRest)
		if after > before/2 {
			t.Errorf("the quota hardly slows a client that %s", c.finding)
		}
		for _, f := range r.Findings() {
			if strings.Contains(f.Title, c.finding) {
				t.Errorf("the finding has returned: %+v", f)
			}
		}
		loop.Stop()
	}
}

func TestQuotaSlowsAClientThatReconnects(t *testing.T) {
	r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(2)})
	r.Topic("quiet", "1:2")
	address := r.Node(1).Addr
	eager := looping.NewFetch("quiet", 10, time.Millisecond)
	looping.App{ID: "eager", Request: eager, Connections: 2}.Start(t, address)
	loop := looping.App{
		ID: loopID, Request: looping.NewMetadata(), Connections: 2, Reconnects: true, From: net.IPv4(127, 0, 0, 9),
	}.Start(t, address)
	t.Logf("%+v", r.Await("reconnects for each request"))
	for _, f := range r.Findings() {
		if strings.Contains(f.Title, "in a loop") {
			t.Errorf("a follower or a consumer with a short wait is named: %+v", f)
		}
	}
	r.Follow(limitLoop("reconnects for each request"))
	before := loop.Responses.Load()
	sample(3*time.Second, func() {})
	if n := loop.Responses.Load() - before; n > 150 {
		t.Errorf("it has connected %d times in 3 s", n)
	}
}
