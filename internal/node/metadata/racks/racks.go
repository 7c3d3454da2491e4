// Package racks is the rule of weir.min.insync.racks: in how many racks, or sites, a partition stays in sync.
//
// The high watermark waits for the whole ISR, so a record is acknowledged by as many racks as the ISR spans. The rule
// therefore only has to say how the ISR may change:
//
//   - Keeps: no leader takes a rack out of the ISR unless Min racks remain. Only the controller does, when the rack's last
//     in-sync broker is fenced, shuts down or gives the replica up.
//   - Accepts: in the strict variant an ISR of fewer racks commits nothing, like one below min.insync.replicas.
//
// A broker without broker.rack is in no rack, since it may stand anywhere. Leaders and the controller must agree on the
// rule, so all read it from the cluster-wide configuration in the image.
package racks

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// Rule is immutable. The zero value is off, and allows everything.
type Rule struct {
	Min    int // 0 or at least 2
	Strict bool

	img   *image.Image     // knows the racks,
	racks map[int32]string // or this does
}

// New returns the rule for brokers in the given racks.
func New(minRacks int, strict bool, racks map[int32]string) Rule {
	if minRacks < 2 {
		return Rule{}
	}
	return Rule{Min: minRacks, Strict: strict, racks: racks}
}

// Parse returns the rule that the cluster-wide configs set.
func Parse(cluster map[string]string, racks map[int32]string) Rule {
	value, set := cluster[config.KeyMinRacks]
	if !set {
		return Rule{}
	}
	minRacks, _ := strconv.Atoi(config.Trim(value)) // an Apache Kafka controller stores any text, which leaves the rule off
	return New(minRacks, config.IsTrue(cluster[config.KeyMinRacksStrict]), racks)
}

// Of returns the rule of an image. It allocates nothing, but refers to the image.
func Of(img *image.Image) Rule {
	r := Parse(img.Configs(image.ResourceBroker, ""), nil)
	if r.On() {
		r.img = img
	}
	return r
}

// Copy is Of for a caller that keeps the rule longer than the image.
func Copy(img *image.Image) Rule {
	r := Of(img)
	if r.On() {
		r.img, r.racks = nil, ByBroker(img)
	}
	return r
}

// ByBroker returns the rack of each registered broker that has one.
func ByBroker(img *image.Image) map[int32]string {
	racks := map[int32]string{}
	for b := range img.Brokers() {
		if b.Rack != nil && *b.Rack != "" {
			racks[b.ID] = *b.Rack
		}
	}
	return racks
}

// Registered returns the number of racks that have a registered broker.
func Registered(img *image.Image) int {
	return len(slices.Compact(slices.Sorted(maps.Values(ByBroker(img)))))
}

// On reports whether the rule asks for anything.
func (r Rule) On() bool { return r.Min > 0 }

// Equal compares two results of New, Parse or Copy.
func (r Rule) Equal(o Rule) bool {
	return r.Min == o.Min && r.Strict == o.Strict && maps.Equal(r.racks, o.racks)
}

// Rack returns a broker's rack. It is empty if the broker has none or is unknown, and if the rule is off.
func (r Rule) Rack(broker int32) string {
	if r.img == nil {
		return r.racks[broker]
	}
	if b, ok := r.img.Broker(broker); ok && b.Rack != nil {
		return *b.Rack
	}
	return ""
}

// Adds reports whether a broker is in a rack that none of the others is in.
func (r Rule) Adds(broker int32, others []int32) bool {
	rack := r.Rack(broker)
	return rack != "" && !slices.ContainsFunc(others, func(id int32) bool { return r.Rack(id) == rack })
}

// Count returns the number of racks that the brokers span.
func (r Rule) Count(brokers []int32) (n int) {
	for i, id := range brokers {
		if r.Adds(id, brokers[:i]) {
			n++
		}
	}
	return n
}

// HoldsSecondRack reports whether an ISR spans two racks with a broker, and only one without it. The broker need not be
// a member. A member without a rack may be in that one rack.
func HoldsSecondRack(rackOf func(broker int32) string, broker int32, isr []int32) bool {
	own, first := rackOf(broker), ""
	for _, id := range isr {
		rack := rackOf(id)
		if id == broker || rack == "" {
			continue
		}
		first = cmp.Or(first, rack)
		if rack == own || rack != first {
			return false
		}
	}
	return own != "" && first != ""
}

// Met reports whether the brokers span enough racks.
func (r Rule) Met(brokers []int32) bool { return !r.On() || r.Count(brokers) >= r.Min }

// Accepts reports whether an ISR may commit records, as far as racks are concerned.
func (r Rule) Accepts(isr []int32) bool { return !r.Strict || r.Met(isr) }

// Keeps reports whether a leader may change an ISR from before to after: enough racks remain, or none leaves.
func (r Rule) Keeps(before, after []int32) bool {
	return r.Met(after) || !slices.ContainsFunc(before, func(id int32) bool { return r.Adds(id, after) })
}

// Survivors returns how many of the brokers are sure to remain when any one rack is lost, and the rack whose loss is worst.
// Those without a rack may be in that one.
func (r Rule) Survivors(brokers []int32) (n int, worst string) {
	counts, named := map[string]int{}, 0
	for _, id := range brokers {
		if rack := r.Rack(id); rack != "" {
			named++
			if counts[rack]++; counts[rack] > counts[worst] {
				worst = rack
			}
		}
	}
	return named - counts[worst], worst
}

// Spread adds brokers to replicas until they span enough racks and so many outlive any one rack, as far as the brokers allow.
// It prefers a new rack, and then the broker with the least load, which it counts up.
func (r Rule) Spread(replicas, brokers []int32, survivors int, load map[int32]int) []int32 {
	for r.On() {
		left, worst := r.Survivors(replicas)
		useful := slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool {
			helps := !r.Met(replicas) && r.Adds(id, replicas) || left < survivors && r.Rack(id) != "" && r.Rack(id) != worst
			return !helps || slices.Contains(replicas, id)
		})
		if len(useful) == 0 {
			break
		}
		with := func(id int32) []int32 { return append(slices.Clone(replicas), id) }
		best := slices.MinFunc(useful, func(a, b int32) int { return cmp.Or(r.Count(with(b))-r.Count(with(a)), load[a]-load[b]) })
		replicas = with(best)
		load[best]++
	}
	return replicas
}

// InternalReplicas returns the replication factor with which an internal topic spans enough racks and keeps two replicas
// without any one of them, as far as the registered brokers allow. It is 0 if the rule is off.
func InternalReplicas(img *image.Image) int {
	rule := Of(img)
	if !rule.On() {
		return 0
	}
	brokers := map[string]int{}
	for id, rack := range ByBroker(img) {
		if b, _ := img.Broker(id); !b.AllDirsCordoned() && (b.Fenced || !b.InControlledShutdown) {
			brokers[rack]++
		}
	}
	if len(brokers) > 2 {
		return min(max(rule.Min, 3), len(brokers))
	}
	n := 0
	for _, count := range brokers {
		n += min(count, 2)
	}
	return n
}
