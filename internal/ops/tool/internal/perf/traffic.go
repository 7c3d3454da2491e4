package perf

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/cli"
)

// Traffic counts what a client sends and receives, for --print-metrics. Give Hook to the client.
type Traffic struct {
	sent, received, requests, responses, opened, closed, failed atomic.Int64
	start                                                       time.Time
}

// NewTraffic begins to count.
func NewTraffic() *Traffic { return &Traffic{start: time.Now()} }

// Hook is the option of the client to be watched.
func (t *Traffic) Hook() kgo.Opt { return kgo.WithHooks(t) }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (t *Traffic) OnBrokerWrite(_ kgo.BrokerMetadata, _ int16, n int, _, _ time.Duration, _ error) {
	t.requests.Add(1)
	t.sent.Add(int64(n))
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (t *Traffic) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, n int, _, _ time.Duration, _ error) {
	t.responses.Add(1)
	t.received.Add(int64(n))
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (t *Traffic) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil {
		t.failed.Add(1)
		return
	}
	t.opened.Add(1)
}

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect.
func (t *Traffic) OnBrokerDisconnect(kgo.BrokerMetadata, net.Conn) { t.closed.Add(1) }

// Print prints the counts in the form and, where Apache Kafka has them, under the names of its metrics. kind is "producer"
// or "consumer".
func (t *Traffic) Print(e *cli.Env, kind, clientID string) {
	took := time.Since(t.start)
	rows := []struct {
		name  string
		value float64
	}{
		{"connection-close-total", float64(t.closed.Load())},
		{"connection-creation-total", float64(t.opened.Load())},
		{"connection-failure-total", float64(t.failed.Load())},
		{"incoming-byte-rate", Rate(float64(t.received.Load()), took)},
		{"incoming-byte-total", float64(t.received.Load())},
		{"outgoing-byte-rate", Rate(float64(t.sent.Load()), took)},
		{"outgoing-byte-total", float64(t.sent.Load())},
		{"request-rate", Rate(float64(t.requests.Load()), took)},
		{"request-total", float64(t.requests.Load())},
		{"response-rate", Rate(float64(t.responses.Load()), took)},
		{"response-total", float64(t.responses.Load())},
	}
	const width = 100
	e.Printf("\n%-*s   %s\n", width, "Metric Name", "Value")
	for _, r := range rows {
		e.Printf("%-*s : %.3f\n", width, kind+"-metrics:"+r.name+":{client-id="+clientID+"}", r.value)
	}
}
