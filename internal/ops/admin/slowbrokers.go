package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/node/metadata/slowness"
	"weir/internal/ops/admin/client"
)

// SlowBroker is a broker for which commits wait much longer than for the others.
type SlowBroker struct {
	ID         int32
	Waits      []Wait              // in order of the leaders
	Cause      slowness.Cause      // "" if the broker's own report is missing
	LocalStats slowness.LocalStats // from that report
}

// Wait is one leader's evidence against a slow broker.
type Wait struct {
	Leader       int32
	Ms, OthersMs float64
}

func (w Wait) String() string {
	return fmt.Sprintf("broker %d waits %v for it and %v for others", w.Leader, roundMs(w.Ms), roundMs(w.OthersMs))
}

func roundMs(ms float64) time.Duration {
	d := time.Duration(ms * float64(time.Millisecond))
	if d < 10*time.Millisecond {
		return d.Round(time.Millisecond / 10)
	}
	return d.Round(time.Millisecond)
}

// DescribeCause returns a clause about the likely cause.
func (s SlowBroker) DescribeCause() string {
	switch s.Cause {
	case slowness.Disk:
		return fmt.Sprintf("the likely cause is its disk, where a write takes %v", roundMs(s.LocalStats.DiskMs))
	case slowness.Processor:
		return fmt.Sprintf("the likely cause is its processor, since its timers fire %v late",
			roundMs(s.LocalStats.LateMs))
	case slowness.Network:
		return "the likely cause is its network, since neither its disk nor its processor stands out"
	}
	return "the cause is unknown, since it did not respond in time"
}

// ReadSlowBrokers asks the brokers that are Up, all at once and over new connections, and waits for a few seconds at
// most. The result is valid beside an error, which concerns a broker that has not been found slow.
func ReadSlowBrokers(ctx context.Context, c *client.Client, brokers []Broker) ([]SlowBroker, error) {
	ctx, cancel := context.WithTimeout(ctx, sickTimeout)
	defer cancel()
	responses, errs := make([]*slowness.Report, len(brokers)), make([]error, len(brokers))
	var wg sync.WaitGroup
	for i, b := range brokers {
		if b.Alive() {
			wg.Go(func() { responses[i], errs[i] = readSlowness(ctx, c, b) })
		}
	}
	wg.Wait()
	reports := map[int32]slowness.Report{}
	for i, b := range brokers {
		if responses[i] != nil {
			reports[b.ID] = *responses[i]
		}
	}
	slow := FindSlowBrokers(brokers, reports)
	for i, b := range brokers {
		if errs[i] != nil && !slices.ContainsFunc(slow, func(s SlowBroker) bool { return s.ID == b.ID }) {
			return slow, errs[i]
		}
	}
	return slow, nil
}

// readSlowness returns nil for a broker that has no such report.
func readSlowness(ctx context.Context, c *client.Client, b Broker) (*slowness.Report, error) {
	conn, err := c.OpenAt(b.Address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	row, err := conn.DescribeKeys(ctx, client.AnyNode, client.BrokerResource(b.ID), slowness.ReportKey.Name())
	var report slowness.Report
	values := client.ValuesOf(row)
	if err := cmp.Or(err, slowness.ReportKey.Read(values, &report)); err != nil {
		return nil, fmt.Errorf("broker %d: %w", b.ID, err)
	}
	if !slowness.ReportKey.IsIn(values) {
		return nil, nil
	}
	return &report, nil
}

// FindSlowBrokers draws the verdict from the brokers' reports. It leaves out a broker that has stopped, because
// other brokers still report it as slow for a while.
func FindSlowBrokers(brokers []Broker, reports map[int32]slowness.Report) []SlowBroker {
	summaries := map[int32]slowness.Summary{}
	for id, report := range reports {
		summaries[id] = report.Summarize()
	}
	var slow []SlowBroker
	for _, v := range slowness.FindSlow(summaries) {
		runs := func(b Broker) bool { return b.ID == v.Broker && b.State != Down && (!b.Refuses || b.Fetches) }
		if slices.ContainsFunc(brokers, runs) {
			slow = append(slow, gatherEvidence(v, reports))
		}
	}
	return slow
}

func gatherEvidence(v slowness.Verdict, reports map[int32]slowness.Report) SlowBroker {
	s := SlowBroker{ID: v.Broker}
	var reporters []slowness.LocalStats
	for _, leader := range v.Reporters {
		reporters = append(reporters, reports[leader].LocalStats)
		for _, p := range reports[leader].Peers {
			if p.Broker == v.Broker {
				s.Waits = append(s.Waits, Wait{leader, p.WaitMs, p.OthersWaitMs})
			}
		}
	}
	if own, responded := reports[v.Broker]; responded {
		s.Cause, s.LocalStats = slowness.FindCause(own.LocalStats, reporters), own.LocalStats
	}
	return s
}
