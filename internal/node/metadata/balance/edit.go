package balance

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Edit changes one dynamic configuration key. Apply a list in order: the run can be undone after any prefix of it.
type Edit struct {
	Topic string // "": the cluster-wide broker defaults
	Key   string
	Value string // "": delete the key
}

// TopicConfigs returns a topic's dynamic configuration; nil if it has none or does not exist.
type TopicConfigs func(topic string) map[string]string

func record(key string) Edit { return Edit{Key: key, Value: "true"} }

// Claim begins a run or takes one over.
func (rec RunRecord) Claim(owner Owner, leaving []int32) []Edit {
	edits := []Edit{record(owner.key())}
	for _, o := range rec.Owners {
		if o != owner {
			edits = append(edits, Edit{Key: o.key()})
		}
	}
	for _, id := range Without(leaving, rec.Leaving...) {
		edits = append(edits, record(leavingKey(id)))
	}
	for _, id := range Without(rec.Leaving, leaving...) {
		edits = append(edits, Forget(id))
	}
	return edits
}

// Forget records that a broker is no longer leaving.
func Forget(broker int32) Edit { return Edit{Key: leavingKey(broker)} }

// Record returns the edit that has to precede the cordon.
func (c Cordon) Record() Edit { return record(c.key()) }

// ForeignRate reports whether someone else has set the side's cluster-wide rate.
func (rec RunRecord) ForeignRate(defaults map[string]string, s Side) bool {
	value, set := defaults[s.RateKey()]
	return set && !slices.Contains(rec.rates, rate{s, value})
}

// Throttle sets the cluster-wide rates, except those that someone else has set. Unlike rates of single brokers, they
// can be removed while a broker is down.
func (rec RunRecord) Throttle(defaults map[string]string, bytesPerSecond int64) (edits []Edit) {
	for _, s := range []Side{LeaderSide, FollowerSide} {
		r := rate{s, strconv.FormatInt(bytesPerSecond, 10)}
		if !rec.ForeignRate(defaults, s) && defaults[s.RateKey()] != r.bytes {
			edits = append(edits, record(r.key()), Edit{Key: s.RateKey(), Value: r.bytes})
		}
	}
	return edits
}

// Begin records moves and throttles their replicas. Reassign the partitions afterwards.
func Begin(moves []Move, configs TopicConfigs) (edits []Edit) {
	lists := newThrottleLists(configs)
	for _, m := range moves {
		e := Entry{Move: m}
		if adding := m.Adding(); len(adding) > 0 {
			e.leaders, e.followers = lists.add(m.ID, LeaderSide, m.From), lists.add(m.ID, FollowerSide, adding)
		}
		edits = append(edits, record(e.key()))
	}
	return append(edits, lists.edits()...)
}

// Release undoes Begin for moves that are no longer running.
func Release(entries []Entry, configs TopicConfigs) []Edit {
	lists := newThrottleLists(configs)
	var edits []Edit
	for _, e := range entries {
		lists.remove(e.ID, LeaderSide, e.leaders)
		lists.remove(e.ID, FollowerSide, e.followers)
		edits = append(edits, Edit{Key: e.key()})
	}
	return append(lists.edits(), edits...)
}

// Close removes the run's rates and its run record, the owner last. All moves must have been released.
func (rec RunRecord) Close(defaults map[string]string) (edits []Edit) {
	edits = rec.leaveRates(defaults)
	for _, key := range rec.keys {
		if !strings.HasPrefix(key, Owner("").key()) {
			edits = append(edits, Edit{Key: key})
		}
	}
	for _, o := range rec.Owners {
		edits = append(edits, Edit{Key: o.key()})
	}
	return edits
}

type listID struct {
	topic string
	side  Side
}

// throttleLists edits topics' lists of throttled replicas.
type throttleLists struct {
	configs TopicConfigs
	changed map[listID][]string
}

func newThrottleLists(configs TopicConfigs) throttleLists {
	return throttleLists{configs, map[listID][]string{}}
}

func (t throttleLists) get(id listID) []string {
	if list, ok := t.changed[id]; ok {
		return list
	}
	return SplitList(t.configs(id.topic)[id.side.ReplicasKey()])
}

// add lists replicas and returns the brokers whose replica was not throttled before.
func (t throttleLists) add(p ID, s Side, brokers []int32) (added []int32) {
	id := listID{p.Topic, s}
	for _, b := range brokers {
		list, item := t.get(id), fmt.Sprintf("%d:%d", p.Partition, b)
		if !slices.Contains(list, item) && !slices.Equal(list, []string{"*"}) {
			t.changed[id], added = append(list, item), append(added, b)
		}
	}
	return added
}

func (t throttleLists) remove(p ID, s Side, brokers []int32) {
	id := listID{p.Topic, s}
	for _, b := range brokers {
		list := t.get(id)
		if i := slices.Index(list, fmt.Sprintf("%d:%d", p.Partition, b)); i >= 0 {
			t.changed[id] = slices.Delete(list, i, i+1)
		}
	}
}

func (t throttleLists) edits() (edits []Edit) {
	order := func(a, b listID) int { return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.side, b.side)) }
	for _, id := range slices.SortedFunc(maps.Keys(t.changed), order) {
		edits = append(edits, Edit{id.topic, id.side.ReplicasKey(), strings.Join(t.changed[id], ",")})
	}
	return edits
}
