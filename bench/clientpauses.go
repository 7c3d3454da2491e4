package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

const (
	clientPausesHead = `
| client | Weir | Weir behind HAProxy | Apache Kafka %s | Apache Kafka behind HAProxy |
|---|---:|---:|---:|---:|
`
	clientPausesMethod = `
† A record failed, or another error reached the application.

Without the proxy, franz-go's pause [depends on chance](client-libraries.md#known-client-faults) on both systems,
because it requests metadata from a random broker.

´make bench-clients´ measured these with %s on %d cores (%s) with HAProxy %s.
Each of three nodes drops all packets once, for %.0f s, while all clients run. One of the three coordinates the groups.
Each of three partitions gets a record every 0.3 s, which a pause includes. Producers send asynchronously. Each consumer is alone in a classic group,
commits automatically (kafka-go after each record), and reads from a writer without timeouts.
The kafka-go producer has ´acks=all´, because by default it awaits no acknowledgement.
Apache Kafka has no ´/livez´, so HAProxy checks it with ApiVersions, at the same intervals. Its JVMs use only
the quick compiler, so that compiling does not delay them.

The proxy adds a hop. With franz-go writing records of 1 KiB to Weir, and HAProxy on the same cores, it changed the latency of single writes
by %+.0f %% and the rate at full speed by %+.0f %% (medians of %d rounds).
`
)

// failoverFile is bench/results/client-pauses.json.
type failoverFile struct {
	testnode.Source
	Machine testnode.Machine `json:"machine"`
	Figures struct {
		Failover clientlib.Failover `json:"failover"`
	} `json:"figures"`
}

func (f failoverFile) render() string {
	r := f.Figures.Failover
	if len(r.Proxied) == 0 {
		return "\nNot measured (´make bench-clients´).\n"
	}
	var b strings.Builder
	fmt.Fprintf(&b, clientPausesHead, r.Kafka)
	shown := map[string]bool{}
	for _, first := range r.Pauses {
		if shown[first.Client] {
			continue
		}
		shown[first.Client] = true
		cell := func(system testnode.System, proxied bool) string {
			return formatPauses(slices.DeleteFunc(slices.Clone(r.Pauses), func(p clientlib.Pause) bool {
				return p.Client != first.Client || p.System != system || p.Proxied != proxied
			}))
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", first.Client,
			cell(testnode.Ours, false), cell(testnode.Ours, true), cell(testnode.Apache, false), cell(testnode.Apache, true))
	}
	direct, proxied := medianCost(r.Direct), medianCost(r.Proxied)
	fmt.Fprintf(&b, clientPausesMethod, f.Describe(), f.Machine.CPUs, f.Machine.CPU, r.HAProxy, r.OutageSeconds,
		100*(proxied.LatencyMs/direct.LatencyMs-1), 100*(proxied.MBPerSecond/direct.MBPerSecond-1), len(r.Proxied))
	return b.String()
}

// formatPauses returns the median, the worst and the number of samples.
func formatPauses(pauses []clientlib.Pause) string {
	if len(pauses) == 0 {
		return "not measured"
	}
	sortPauses(pauses)
	text := formatPause(pauses[len(pauses)/2]) + " / " + formatPause(pauses[len(pauses)-1])
	text += fmt.Sprintf(" (%d)", len(pauses))
	if slices.ContainsFunc(pauses, func(p clientlib.Pause) bool { return p.Errors > 0 }) {
		text += " †"
	}
	return text
}

func sortPauses(pauses []clientlib.Pause) {
	slices.SortFunc(pauses, func(a, b clientlib.Pause) int { return cmp.Compare(a.Seconds, b.Seconds) })
}

func formatPause(p clientlib.Pause) string {
	if p.Unfinished {
		return fmt.Sprintf("over %.0f", p.Seconds)
	}
	return fmt.Sprintf("%.1f", p.Seconds)
}

func medianCost(rounds []clientlib.WriteCost) clientlib.WriteCost {
	var latencies, rates []float64
	for _, r := range rounds {
		latencies, rates = append(latencies, r.LatencyMs), append(rates, r.MBPerSecond)
	}
	return clientlib.WriteCost{LatencyMs: median(latencies), MBPerSecond: median(rates)}
}
