package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/racks"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

const (
	handoverTimeout = 2 * time.Minute
	handoverPoll    = 250 * time.Millisecond
)

// ListDrains prints the drained brokers, and warns of those that are behind.
func ListDrains(ctx context.Context, s *short.Session) error {
	d, err := admin.OpenDrainer(ctx, s.Client, AllBrokers)
	if err != nil {
		return err
	}
	defer d.Close()
	if len(d.Drained) == 0 && s.Output == "" {
		s.Reportf("No broker is drained.")
		return nil
	}
	c, err := d.ReadCluster(ctx)
	if err != nil {
		return err
	}
	s.Status("measuring the lag of the drained brokers")
	lags, unread := d.MeasureLags(ctx, c)
	s.Status("")
	if err := ctx.Err(); err != nil {
		return err
	}
	warnOfLags(s, c, lags, d.RackRule(), unread)
	if len(d.Drained) > 0 && len(d.Unable) > 0 {
		s.Errorf("Warning: these nodes run Apache Kafka, and ignore drains: %s",
			cli.Join(d.Unable, ", "))
	}
	hidden := d.CheckTopicsVisible(ctx)
	if hidden != nil {
		s.Errorf("Warning: the counts may be too low, and a lag may be missed: %v", hidden)
	}
	return s.Print(tabulateDrains(s, c, lags, hidden != nil))
}

func tabulateDrains(s *short.Session, c *admin.Cluster, lags map[int32]admin.DrainLag, mayMissTopics bool) cli.Table {
	table := cli.Table{Columns: []string{"broker", "drain", "state", "leaders", "in-sync", "lag", "trend"}}
	if s.IsData() {
		table.Columns = append(table.Columns[:4], "inSync", "lag", "trend", "catchUpSeconds")
	}
	for _, b := range c.Brokers {
		if b.Drain == "" {
			continue
		}
		state := "up"
		if !b.Alive() {
			state = "down"
		}
		leaders, inSync := countDuties(c, b.ID)
		lag := lags[b.ID]
		trend := lag.Trend()
		if mayMissTopics && trend == admin.KeepsUp {
			trend = admin.UnknownTrend
		}
		var records, seconds any
		if len(lag.Unmeasured) == 0 && !mayMissTopics {
			records = lag.Records
		}
		if trend == admin.CatchesUp {
			seconds = lag.CatchUpSeconds()
		}
		row := []any{b.ID, string(b.Drain), state, leaders, inSync, records, string(trend), seconds}
		table.Add(row[:len(table.Columns)]...)
	}
	return table
}

func warnOfLags(s *short.Session, c *admin.Cluster, lags map[int32]admin.DrainLag, rule racks.Rule, unread []string) {
	var isAnyBehind bool
	for _, id := range slices.Sorted(maps.Keys(lags)) {
		lag := lags[id]
		if lag.Trend() != admin.KeepsUp {
			s.Errorf("Warning: broker %d is drained, and %s.", id, strings.Join(c.DescribeLag(lag, rule), "; "))
		}
		if len(lag.Behind) > 0 {
			s.Hint("until broker %d has caught up, %s", id, admin.LagAdvice)
			isAnyBehind = true
		}
	}
	if isAnyBehind && len(unread) > 0 {
		s.Errorf("Warning: a failure may cost more than that. Not examined: %s", cli.Some(unread))
	}
}

func countDuties(c *admin.Cluster, broker int32) (leaders, inSync int) {
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			if p.Leader == broker {
				leaders++
			}
			if slices.Contains(p.InSync, broker) {
				inSync++
			}
		}
	}
	return leaders, inSync
}

// Drain takes a broker out of service, and waits until it leads only what no other broker can.
func Drain(ctx context.Context, s *short.Session, id int32) error {
	d, err := admin.OpenDrainer(ctx, s.Client, id)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.Check(ctx); err != nil {
		return err
	}
	preview, err := d.Preview(ctx)
	if err != nil {
		return err
	}
	if err := showPreview(s, d.Brokers, preview); err != nil {
		return err
	}
	if err := s.ConfirmReview(ctx, d.ListWarnings(preview), fmt.Sprintf("drain broker %d", id)); err != nil {
		return err
	}
	s.AnnounceCluster()
	if err := d.Drain(ctx); err != nil {
		return err
	}
	awaitOrigin(ctx, d, drain.Manual)
	left, err := awaitHandover(ctx, s, id, handoverTimeout, d.ReadCluster)
	if err != nil {
		return err
	}
	switch {
	case preview.MayMissTopics:
		s.Reportf("Broker %d is drained, but may still lead partitions that this client cannot see.", id)
	case left.Leads == 0:
		s.Reportf("Broker %d is drained, and leads no partition.", id)
	default:
		s.Reportf("Broker %d is drained, and leads only %s that no other broker can lead.",
			id, cli.Count(left.Leads, "partition"))
	}
	if isUp(d.Brokers, id) {
		s.Reportf("%s", admin.StopAdvice)
	}
	s.Hint("weir drain %d --undo returns it to service", id)
	return nil
}

func isUp(brokers []admin.Broker, id int32) bool {
	return slices.ContainsFunc(brokers, func(b admin.Broker) bool { return b.ID == id && b.Alive() })
}

// describeBrokers returns sentences about the state of the brokers, as far as it matters to a drain of one of them.
func describeBrokers(brokers []admin.Broker, id int32) (lines []string) {
	var others []int32
	for _, b := range brokers {
		if b.ID != id {
			if b.Drain != "" {
				others = append(others, b.ID)
			}
			continue
		}
		switch b.Drain {
		case drain.Manual:
			lines = append(lines, fmt.Sprintf("Broker %d is already drained.", id))
		case drain.Automatic:
			const text = "Broker %d was drained automatically. After this command, it no longer returns by itself."
			lines = append(lines, fmt.Sprintf(text, id))
		}
		if !b.Alive() {
			lines = append(lines, fmt.Sprintf("Broker %d is down. A drain keeps it out of service when it starts.", id))
		}
	}
	if len(others) > 0 {
		const text = "Other brokers are drained, and take over no leaderships until they are returned: %s."
		lines = append(lines, fmt.Sprintf(text, cli.Join(others, ", ")))
	}
	return lines
}

func showPreview(s *short.Session, brokers []admin.Broker, p admin.DrainPreview) error {
	for _, line := range append(describeBrokers(brokers, p.Broker), p.Describe()...) {
		s.Reportf("%s", line)
	}
	columns := []string{"broker", "leads", "handsOver", "leavesIsr", "leadsQuorum"}
	row := []any{p.Broker, p.Leads, len(p.HandsOver), p.LeavesISR, p.LeadsQuorum}
	if s.IsData() {
		kept := cli.Table{Columns: []string{"topic", "partition", "leads", "reason"}}
		for _, k := range p.Kept {
			for _, partition := range k.Partitions {
				kept.Add(partition.Topic, partition.ID, k.Leads(), string(k.Reason))
			}
		}
		columns, row = append(columns, "kept", "inOneRack"), append(row, short.Objects(kept), len(p.InOneRack))
	}
	return s.PrintData(cli.Table{Columns: columns, Rows: [][]any{row}})
}

// awaitOrigin lets the next command of a script see the change.
func awaitOrigin(ctx context.Context, d *admin.Drainer, want drain.Origin) {
	admin.Await(ctx, func() bool {
		err := d.Refresh(ctx)
		return err != nil || d.Drained[d.Broker] == want
	})
}

// awaitHandover returns what the broker is left with.
func awaitHandover(
	ctx context.Context, s *short.Session, id int32, timeout time.Duration,
	read func(context.Context) (*admin.Cluster, error),
) (admin.DrainPreview, error) {
	defer s.Status("")
	fail := func(what string) error {
		return &cli.Failure{
			Text: fmt.Sprintf("broker %d is drained, but %s", id, what), Code: 1,
			Hint: "the drain stays in force; run this command again to keep waiting, or weir doctor for the cause",
		}
	}
	for deadline := time.Now().Add(timeout); ; {
		c, err := read(ctx)
		if err != nil {
			return admin.DrainPreview{}, fail("its progress cannot be read: " + err.Error())
		}
		left := c.PreviewDrain(id, racks.Rule{}) // racks do not decide who leads
		if len(left.HandsOver) == 0 {
			return left, nil
		}
		pending := cli.Count(len(left.HandsOver), "partition")
		if !time.Now().Before(deadline) {
			return left, fail(fmt.Sprintf("has yet to hand over %s: %s", pending, cli.Some(left.HandsOver)))
		}
		s.Status(fmt.Sprintf("waiting for broker %d to hand over %s", id, pending))
		if !clock.WaitAtMost(ctx, clock.System{}, nil, handoverPoll) {
			return left, ctx.Err()
		}
	}
}

// Undrain returns a broker to service.
func Undrain(ctx context.Context, s *short.Session, id int32) error {
	d, err := admin.OpenDrainer(ctx, s.Client, id)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.CheckBroker(ctx); err != nil {
		return err
	}
	origin := d.Drained[id]
	row := []any{id, origin != ""}
	if err := s.PrintData(cli.Table{Columns: []string{"broker", "wasDrained"}, Rows: [][]any{row}}); err != nil {
		return err
	}
	if origin == "" {
		s.Reportf("Broker %d is not drained.", id)
	} else {
		warnIfUnfit(ctx, s, d)
		if s.DryRun {
			s.Reportf("Broker %d would return to service.", id)
		}
	}
	if err := s.ConfirmIfWarned(ctx, "return broker %d to service", id); err != nil {
		return err
	}
	s.AnnounceCluster()
	// This is sent even without a known drain, because that knowledge may be a moment old.
	if err := d.Return(ctx); err != nil || origin == "" {
		return err
	}
	awaitOrigin(ctx, d, "")
	s.Reportf("Broker %d is no longer drained, and rejoins the in-sync replicas as it catches up.", id)
	explainReturn(s, d.Drains)
	s.Hint("stop no other broker until weir cluster health passes")
	return nil
}

func warnIfUnfit(ctx context.Context, s *short.Session, d *admin.Drainer) {
	if !isUp(d.Brokers, d.Broker) {
		s.Errorf("Note: broker %d is down, so it returns to service only after you start it.", d.Broker)
		return
	}
	slow, err := admin.ReadSlowBrokers(ctx, s.Client, d.Brokers)
	for _, b := range slow {
		if b.ID == d.Broker {
			s.Warnf("broker %d is still slow, so writes will wait for it again once it is in sync; %s.",
				b.ID, b.DescribeCause())
			return
		}
	}
	if err != nil {
		s.Warnf("cannot tell whether broker %d is still slow: %v", d.Broker, err)
	}
}

func explainReturn(s *short.Session, d admin.Drains) {
	const elect = "weir leader-election --election-type preferred --all-topic-partitions"
	if d.RebalanceInterval > 0 {
		s.Reportf("It then gets its leaderships back, usually within seconds, and after %.0f s at the latest.",
			d.RebalanceInterval.Seconds())
	} else {
		s.Reportf("Its leaderships stay where they are, because auto.leader.rebalance.enable is false.")
		s.Hint("to return them once it is in sync, run %s", elect)
	}
	if d.Automatic {
		s.Errorf("Note: %s is true, so the controller may drain it again if it is still slow.", drain.AutomaticKey)
	}
}
