package controller

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/metadata/racks"
	"weir/internal/protocol/records"
)

// What the controller checks and stores for weir.min.insync.racks. README.md has the rules for partitions.

func isRackKey(key string) bool { return key == config.KeyMinRacks || key == config.KeyMinRacksStrict }

// checkRackSetting refuses a value for one broker, and more racks than the cluster has.
func checkRackSetting(img *image.Image, res image.Resource, key string, value *string) *Error {
	if res.Type != image.ResourceBroker || !isRackKey(key) || value == nil {
		return nil
	}
	if res.Name != "" {
		return refuse(kerr.InvalidConfig, "%s applies to the whole cluster: set it with --entity-default.", key)
	}
	if key != config.KeyMinRacks {
		return nil
	}
	wanted, _ := strconv.Atoi(config.Trim(*value)) // the table of keys refuses other text
	if have := racks.Registered(img); wanted > max(have, 1) {
		return refuse(kerr.InvalidConfig, "%s=%d needs as many racks, but the brokers are in %d: set broker.rack on each broker first.",
			key, wanted, have)
	}
	return nil
}

// checkRacks refuses replicas that the strict rule would never let take a write.
func checkRacks(img *image.Image, replicas []int32) *Error {
	rule := racks.Of(img)
	if rule.Accepts(replicas) {
		return nil
	}
	return refuse(kerr.InvalidReplicaAssignment, "Brokers %v are in %d rack(s), but %s=%d is strict, so the partition could take no write.",
		replicas, rule.Count(replicas), config.KeyMinRacks, rule.Min)
}

// storeRackSettings makes the values in this controller's file those of the cluster, where it has none. Leaders and the
// controller must apply one rule, so neither acts on a file.
func (c *Core) storeRackSettings(d *image.Delta, res *Result) {
	cluster, img := image.Resource{Type: image.ResourceBroker}, d.Image()
	var recs []records.Versioned
	store := func(key, value string) {
		if _, set := img.Configs(cluster.Type, "")[key]; !set && img.Features().Metadata != 0 {
			recs = append(recs, image.ConfigRecord(cluster, key, &value))
			res.Notes = append(res.Notes, fmt.Sprintf("stored %s=%s from this controller's file for the cluster", key, value))
		}
	}
	if n, _ := strconv.Atoi(config.Trim(c.o.Config.Default(cluster, config.KeyMinRacks))); n > 1 {
		store(config.KeyMinRacks, strconv.Itoa(n))
	}
	if config.IsTrue(c.o.Config.Default(cluster, config.KeyMinRacksStrict)) {
		store(config.KeyMinRacksStrict, "true")
	}
	// The ELR goes first, because these records need not become visible together.
	res.Records = replay(d, res.Records, slices.Concat(clearELR(img, recs), recs))
}

// keepsRacks reports whether finishing a reassignment now leaves as many racks in sync as waiting could, up to the minimum.
func keepsRacks(rule racks.Rule, p *image.Partition) bool {
	if !rule.On() {
		return true
	}
	staying := without(p.Replicas, p.Removing...)
	return rule.Count(without(p.ISR, p.Removing...)) >= min(rule.Min, rule.Count(p.ISR), rule.Count(staying))
}

// siteSurvivors is how many replicas of an internal topic outlive any site. Transactions and share groups need two by default.
const siteSurvivors = 2

// spreadOverSites adds brokers to replicas until enough racks hold one and enough outlive any site, as far as brokers allow.
func spreadOverSites(rule racks.Rule, replicas []int32, brokers []*image.Broker, load map[int32]int) []int32 {
	for rule.On() {
		survivors, worst := rule.Survivors(replicas)
		useful := slices.DeleteFunc(slices.Clone(brokers), func(b *image.Broker) bool {
			rack := rule.Rack(b.ID)
			helps := !rule.Met(replicas) && rule.Adds(b.ID, replicas) || survivors < siteSurvivors && rack != "" && rack != worst
			return !helps || slices.Contains(replicas, b.ID)
		})
		if len(useful) == 0 {
			break
		}
		best := slices.MinFunc(useful, func(a, b *image.Broker) int {
			spanned := func(id int32) int { return rule.Count(append(slices.Clone(replicas), id)) }
			return cmp.Or(spanned(b.ID)-spanned(a.ID), load[a.ID]-load[b.ID])
		})
		replicas = append(slices.Clone(replicas), best.ID)
		load[best.ID]++
	}
	return replicas
}
