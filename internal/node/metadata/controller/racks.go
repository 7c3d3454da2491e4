package controller

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
)

// What the controller checks and stores for weir.min.insync.racks. README.md has the rules for partitions.

func isRackKey(key string) bool { return key == config.KeyMinRacks || key == config.KeyMinRacksStrict }

// checkRackSetting refuses a value for one broker, and a rule that the brokers cannot keep.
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
	for b := range img.Brokers() {
		if wanted > 1 && !keepsRule(img, []int32{b.ID}) {
			return refuse(kerr.InvalidConfig, "Broker %d is Apache Kafka, which ignores %s: replace it with Weir, "+
				"or unregister it if it is gone.",
				b.ID, key)
		}
	}
	return nil
}

// keepsRule reports whether the brokers obey the rule as leaders. It came in the same version as mirrors.
func keepsRule(img *image.Image, brokers []int32) bool {
	return !slices.ContainsFunc(brokers, func(id int32) bool {
		b, ok := img.Broker(id)
		return !ok || !image.SupportsMirrors(b.Features)
	})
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
