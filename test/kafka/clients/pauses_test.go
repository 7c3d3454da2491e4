package clients

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

var outage = flag.Duration("outage", 45*time.Second, "for how long TestClientPauses disconnects a node")

// TestClientPauses is `make bench-clients`. Each node dies once, under new clients of all libraries with their default settings.
func TestClientPauses(t *testing.T) {
	testnode.NeedsNamespaces(t)
	start, version := time.Now(), regexp.MustCompile(`\d+\.\d+\.\d+`)
	result := clientlib.Failover{
		OutageSeconds: outage.Seconds(),
		Kafka:         clientlib.ReadKafkaRelease(t),
		HAProxy:       string(version.Find(client(t, nil, "haproxy", "-v"))),
	}
	for _, system := range []testnode.System{testnode.Ours, testnode.Apache} {
		t.Run(string(system), func(t *testing.T) {
			c := startProxiedCluster(t, system)
			for _, n := range c.Nodes {
				t.Run(fmt.Sprint("node", n.ID), func(t *testing.T) { result.Pauses = append(result.Pauses, c.measurePauses(t, n)...) })
			}
		})
	}
	t.Run("cost", func(t *testing.T) {
		c := startProxiedCluster(t, testnode.Ours)
		c.measureCost(t, c.addrs) // warms up
		for range 5 {
			result.Direct = append(result.Direct, c.measureCost(t, c.addrs))
			result.Proxied = append(result.Proxied, c.measureCost(t, c.proxyAddrs))
		}
	})
	const pausesPerLibrary = 2 * 3 * 2 * 2 // systems, nodes, roles, and with or without the proxy
	if len(result.Pauses) < pausesPerLibrary*len(libraries) || len(result.Proxied) == 0 {
		t.Fatal("the run is incomplete, so it writes no results")
	}
	testnode.WriteResult(t, clientlib.FailoverResult, time.Since(start), map[string]any{"failover": result})
}

func (c *proxiedCluster) measurePauses(t *testing.T, victim *testnode.Node) (pauses []clientlib.Pause) {
	c.settle(t)
	var gauges []*gauge.Gauge
	for _, l := range libraries {
		for _, r := range []gauge.Role{gauge.Producer, gauge.Consumer} {
			for _, proxied := range []bool{false, true} {
				gauges = append(gauges, c.startClient(t, l, r, proxied))
				pauses = append(pauses, clientlib.Pause{Client: fmt.Sprintf("%s %s %s", l, findRelease(t, l), r), System: victim.System(), Proxied: proxied})
			}
		}
	}
	c.startFeed(t, recordInterval)
	testnode.Until(t, gapPatience, "a machine that keeps up with the clients", func() error {
		if pause := c.awaitSteady(t, gauges); pause > 2*time.Second { // kafka-go fills a batch for 1 s
			return fmt.Errorf("a client paused for %v without a fault", pause)
		}
		return nil
	})
	for _, g := range gauges {
		if victim.System() == testnode.Ours {
			g.CheckNoErrors(t)
		} else {
			g.TakeErrors() // Apache Kafka is only measured, and these did not come from the fault
		}
	}
	t.Logf("node %d leads the quorum", c.WaitLeader(t, testnode.Patience, -1).Leader)
	c.Hosts.Disconnect(t, victim.ID)
	defer c.Hosts.Heal(t)
	time.Sleep(*outage) // a client that has resumed can pause again, so all are watched to the end
	for i, g := range gauges {
		ended, ongoing, errs := slices.Max(g.TakeGaps()), min(g.OngoingPause(), *outage), g.TakeErrors()
		p := &pauses[i]
		p.Seconds, p.Unfinished, p.Errors = float64(max(ended, ongoing).Milliseconds())/1000, ongoing > ended, len(errs)
		t.Logf("%+v %.200q", *p, errs[:min(1, len(errs))])
		if p.System != testnode.Ours {
			continue
		}
		isPrompted := g.Library == gauge.Librdkafka || g.Library == gauge.Java && g.Role == gauge.Consumer
		if p.Proxied || isPrompted {
			testnode.CheckDuration(t, g.Name, max(ended, ongoing), promisedPause(g.Library))
		}
		if len(errs) > 0 && !givesUpEarly(g.Library, g.Role) { // the page marks the errors of those that do
			t.Errorf("%s had %d errors; the first: %s", g.Name, len(errs), errs[0])
		}
	}
	return pauses
}

// measureCost writes records of 1 KiB with franz-go: first one at a time, and then at full speed.
func (c *proxiedCluster) measureCost(t *testing.T, servers []string) clientlib.WriteCost {
	const records, size = 200_000, 1024
	c.started++
	name, value := fmt.Sprint("cost-", c.started), make([]byte, size)
	rand.Read(value)
	c.createTopic(t, name)
	ctx, cancel := context.WithTimeout(t.Context(), gapPatience)
	defer cancel()
	writer := c.Client(t, kgo.SeedBrokers(servers...), kgo.DefaultProduceTopic(name), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond))
	latencies := make([]time.Duration, 1000)
	for i := range latencies {
		start := time.Now()
		failOn(t, writer.ProduceSync(ctx, kgo.SliceRecord(value)).FirstErr())
		latencies[i] = time.Since(start)
	}
	slices.Sort(latencies)
	start, cpu, outcome := time.Now(), c.readProxyCPU(t), kgo.AbortingFirstErrPromise(writer)
	for range records {
		writer.Produce(ctx, kgo.SliceRecord(value), outcome.Promise())
	}
	failOn(t, outcome.Err())
	cost := clientlib.WriteCost{
		LatencyMs:         latencies[len(latencies)/2].Seconds() * 1000,
		MBPerSecond:       records * size / 1e6 / time.Since(start).Seconds(),
		ProxySecondsPerGB: (c.readProxyCPU(t) - cpu) / (records * size / 1e9),
	}
	_, err := c.admin.DeleteTopic(ctx, name)
	failOn(t, err)
	t.Logf("%s: %+v", servers[0], cost)
	return cost
}

func (c *proxiedCluster) readProxyCPU(t *testing.T) (seconds float64) {
	process, err := procfs.NewProc(c.proxy.Process.Pid)
	failOn(t, err)
	stat, err := process.Stat()
	failOn(t, err)
	return stat.CPUTime()
}
