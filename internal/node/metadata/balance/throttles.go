package balance

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Flow is one throttle of one broker.
type Flow struct {
	Broker int32
	Side   Side
}

// ListFlows returns the throttles that can hold up a copy between brokers.
func ListFlows(senders, receivers []int32) (flows []Flow) {
	if len(receivers) == 0 {
		return nil
	}
	for _, id := range senders {
		flows = append(flows, Flow{id, LeaderSide})
	}
	for _, id := range receivers {
		flows = append(flows, Flow{id, FollowerSide})
	}
	return flows
}

// Throttles holds the configs that limit copies. The zero value has none.
type Throttles struct {
	Defaults map[string]string // the dynamic ones of all brokers
	Brokers  map[int32]BrokerConfigs
	Topics   map[string]map[string]string
}

// BrokerConfigs are the configs of one broker.
type BrokerConfigs struct {
	Own  map[string]string // the dynamic ones
	File map[string]string
	// IgnoresDefaults is true for Apache Kafka before 3.9, which stores a cluster-wide rate but does not apply it.
	IgnoresDefaults bool
}

// Source says where a rate is set.
type Source int8

// The sources, of which each hides those that follow.
const (
	OnBroker Source = iota
	OnCluster
	Asked // by the moves under review
	InFile
)

// Rate is the limit of a flow. Its broker is -1 if the source is the cluster.
type Rate struct {
	Flow
	Bytes  int64 // per second; 0: no limit
	Source Source
}

func (r Rate) compare(o Rate) int {
	return cmp.Or(cmp.Compare(r.Bytes, o.Bytes), cmp.Compare(r.Source, o.Source),
		cmp.Compare(r.Broker, o.Broker), cmp.Compare(o.Side, r.Side))
}

// FindSlowest returns the bytes per second at which a partition is copied through flows, or 0 if nothing limits that.
// asked is the rate of a move that is about to throttle the partition, or 0.
func (t Throttles) FindSlowest(id ID, flows []Flow, asked int64) (slowest int64) {
	for _, f := range flows {
		if bytes := t.find(id, f, asked).Bytes; bytes > 0 {
			slowest = min(cmp.Or(slowest, bytes), bytes)
		}
	}
	return slowest
}

func (t Throttles) find(id ID, f Flow, asked int64) Rate {
	if asked == 0 && !t.covers(id, f) {
		return Rate{}
	}
	broker, key := t.Brokers[f.Broker], f.Side.RateKey()
	if bytes := parseRate(broker.Own[key]); bytes > 0 {
		return Rate{f, bytes, OnBroker}
	}
	if bytes := parseRate(t.Defaults[key]); bytes > 0 && !broker.IgnoresDefaults {
		return Rate{Flow{-1, f.Side}, bytes, OnCluster}
	}
	if asked > 0 {
		return Rate{f, asked, Asked}
	}
	return t.findInFile(f)
}

func (t Throttles) findInFile(f Flow) Rate {
	return Rate{f, parseRate(t.Brokers[f.Broker].File[f.Side.RateKey()]), InFile}
}

// covers reports whether a flow's rate applies to a partition. Between brokers, its topic has to list the replica.
func (t Throttles) covers(id ID, f Flow) bool {
	if f.Side == DiskSide {
		return true
	}
	list := SplitList(t.Topics[id.Topic][f.Side.ReplicasKey()])
	if len(list) == 0 {
		return false
	}
	return slices.Contains(list, "*") || slices.Contains(list, fmt.Sprintf("%d:%d", id.Partition, f.Broker))
}

// parseRate returns 0 if no rate is set. A rate of 0 all but stops a copy, so it counts as 1.
func parseRate(text string) int64 {
	if text == "" {
		return 0
	}
	bytes, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		return 0
	}
	return max(bytes, 1)
}

// SplitList returns the items of a topic's list of throttled replicas.
func SplitList(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
