package doctor

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

const (
	growthWindow = 3 * time.Second // for which throttled moves are watched
	longMove     = 24 * time.Hour
)

// readGrowth measures how fast producers write to the partitions of throttled moves.
func (r *reader) readGrowth(ctx context.Context) error {
	led := map[int32]map[string][]int32{}
	for _, m := range r.Reassignments {
		if p := r.Partition(m.Topic, m.ID); p != nil && r.Alive(p.Leader) {
			if led[p.Leader] == nil {
				led[p.Leader] = map[string][]int32{}
			}
			led[p.Leader][p.Topic] = append(led[p.Leader][p.Topic], p.ID)
		}
	}
	if len(led) == 0 || len(r.Throttles) == 0 {
		return nil
	}
	start := time.Now()
	before, err := r.readSizes(ctx, led)
	if err != nil {
		return err
	}
	clock.Sleep(ctx, clock.System{}, growthWindow)
	after, err := r.readSizes(ctx, led)
	r.Growth = map[balance.ID]int64{}
	for id, size := range before {
		r.Growth[id] = int64(float64(max(after[id]-size, 0)) / time.Since(start).Seconds())
	}
	return err
}

func (r *reader) readSizes(ctx context.Context, byBroker map[int32]map[string][]int32) (map[balance.ID]int64, error) {
	sizes := map[balance.ID]int64{}
	for id, partitions := range byBroker {
		resp, err := admin.ReadLogDirs(ctx, r.Client, id, partitions)
		if err != nil {
			return nil, err
		}
		maps.Copy(sizes, balance.Sizes(resp))
	}
	return sizes, nil
}

// throttleOf returns the key and the rate that limit a backlog, or 0 if none of its replicas is throttled.
func (c *Cluster) throttleOf(f balance.Flow, b balance.Backlog) (key string, rate int64) {
	key, listKey := f.Side.RateKey(), f.Side.ReplicasKey()
	inForce := balance.BrokerConfigs{Own: map[string]string{key: c.Settings[f.Broker][key].Value}}
	t := balance.Throttles{Brokers: map[int32]balance.BrokerConfigs{f.Broker: inForce}}
	for _, id := range b.Partitions {
		t.Topics = map[string]map[string]string{id.Topic: {listKey: c.TopicSettings[id.Topic][listKey].Value}}
		rate = max(rate, t.FindSlowest(id, []balance.Flow{f}, 0))
	}
	return key, rate
}

// slowMoves reports throttles under which the running moves need more than a day, or never end.
func slowMoves(c *Cluster) []Finding {
	var f Finding
	var longest float64
	needed, backlogs := int64(balance.DefaultRate), c.model(nil).Backlogs(nil)
	for _, broker := range c.Living() {
		for _, flow := range balance.ListFlows([]int32{broker}, []int32{broker}) {
			b, written := backlogs[flow], int64(0)
			for _, id := range b.Partitions {
				written += c.Growth[id]
			}
			key, rate := c.throttleOf(flow, b)
			seconds := float64(b.Bytes) / float64(max(rate-written, 0))
			if rate <= 0 || seconds < longMove.Seconds() {
				continue
			}
			if needed = max(needed, 2*written, 2*rate); seconds > longest {
				longest, f.Why = seconds, fmt.Sprintf("%s remain to be copied for %s, and broker %d has a %s of %s/s, of which new records take %s/s",
					cli.Size(b.Bytes), some(b.Partitions), broker, key, cli.Size(rate), cli.Size(written))
			}
		}
	}
	switch {
	case longest == 0:
		return nil
	case math.IsInf(longest, 1):
		f.Severity, f.Title = Risk, "at its throttle, a reassignment will never end"
	default:
		f.Severity, f.Title = Advice, "at its throttle, a reassignment will take "+amount.Roughly(longest)
	}
	f.Cures = []Cure{c.raiseThrottles(needed)}
	return []Finding{f}
}

func (c *Cluster) raiseThrottles(rate int64) Cure {
	return Cure{
		What:    fmt.Sprintf("raise the throttles to %s/s", cli.Size(rate)),
		Cost:    "the copies take more network and disk from clients",
		Command: c.setRates(rate),
	}
}

// setRates returns a command that changes the rates so that whoever set them still removes them.
func (c *Cluster) setRates(rate int64) string {
	if !c.Balancing.Empty() || !c.MoveLedger.Empty() { // they would take another value for an operator's
		return fmt.Sprintf("weir move throttle %dB/s --yes %s", rate, c.ConnectFlags)
	}
	settings := map[string][]string{}
	for _, t := range c.Throttles {
		if strings.HasSuffix(t.Key, ".throttled.rate") {
			settings[t.Name] = append(settings[t.Name], fmt.Sprintf("%s=%d", t.Key, rate))
		}
	}
	var commands []string
	for _, broker := range slices.Sorted(maps.Keys(settings)) {
		commands = append(commands, c.changeBroker("set", broker, settings[broker]...))
	}
	return strings.Join(commands, " && ")
}
