package policy

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

const unlimited = math.MaxInt64

// Defaults completes a topic's overrides, as one broker would.
type Defaults interface {
	StoredTopic(overrides map[string]string) (*config.Topic, []config.Warning)
}

// Resolve puts the stored configs of the cluster and of one broker over the file of the node that checks.
type Resolve func(cluster, broker map[string]string) Defaults

// CheckSettings refuses new configs of a topic, a broker or the cluster if any broker would then delete the records of
// a protected topic sooner. after has all the configs that the resource would have.
func CheckSettings(img *image.Image, resolve Resolve, res image.Resource, after map[string]string) error {
	if fromFiles, isKnown := findFileDefaults(img); isKnown {
		resolve = replaceFile(resolve, fromFiles)
	}
	switch {
	case res.Type == image.ResourceTopic && Explain(img, res.Name) != "":
		return checkOverrides(img, resolve, res.Name, after)
	case res.Type == image.ResourceBroker && MayProtect(img):
		return checkDefaults(img, resolve, res.Name, after)
	}
	return nil
}

func checkOverrides(img *image.Image, resolve Resolve, topic string, after map[string]string) error {
	before := FindLastingOverrides(img, topic)
	if explainSchemas(img, topic) != "" && !IsRegistryEmpty(img) {
		if err := checkRegistryConfigs(before, after); err != nil {
			return err
		}
	}
	for _, own := range listBrokerConfigs(img) {
		defaults := resolve(img.Configs(image.ResourceBroker, ""), own)
		if err := checkCleanup(img, topic, cleanupOf(defaults, before), cleanupOf(defaults, after)); err != nil {
			return err
		}
		if err := checkFloor(img, defaults, topic, after); err != nil {
			return err
		}
	}
	return nil
}

func checkDefaults(img *image.Image, resolve Resolve, broker string, after map[string]string) error {
	cluster := img.Configs(image.ResourceBroker, "")
	if broker != "" {
		return checkAllTopics(img, resolve(cluster, img.Configs(image.ResourceBroker, broker)), resolve(cluster, after))
	}
	var checked [][2]cleanup
	for _, own := range listBrokerConfigs(img) {
		old, next := resolve(cluster, own), resolve(after, own)
		change := [2]cleanup{cleanupOf(old, nil), cleanupOf(next, nil)}
		if slices.Contains(checked, change) {
			continue
		}
		checked = append(checked, change)
		if err := checkAllTopics(img, old, next); err != nil {
			return err
		}
	}
	return nil
}

func checkAllTopics(img *image.Image, before, after Defaults) error {
	if cleanupOf(before, nil) == cleanupOf(after, nil) {
		return nil
	}
	changes := map[string][2]cleanup{} // by overrides, which are slow to resolve, and the same for many topics
	for t := range img.Topics() {
		if Explain(img, t.Name) == "" {
			continue
		}
		overrides := img.Configs(image.ResourceTopic, t.Name)
		key := fmt.Sprintf("%q", overrides)
		change, known := changes[key]
		if !known {
			change = [2]cleanup{cleanupOf(before, overrides), cleanupOf(after, overrides)}
			changes[key] = change
		}
		if err := checkCleanup(img, t.Name, change[0], change[1]); err != nil {
			return err
		}
	}
	return nil
}

// listBrokerConfigs covers every broker to which a replica can move. The first entry is for those without configs.
func listBrokerConfigs(img *image.Image) []map[string]string {
	all := []map[string]string{nil}
	for b := range img.Brokers() {
		if own := img.Configs(image.ResourceBroker, strconv.Itoa(int(b.ID))); len(own) > 0 {
			all = append(all, own)
		}
	}
	return all
}

func checkCleanup(img *image.Image, topic string, before, after cleanup) error {
	if _, byOperator := find(img, topic); !byOperator {
		after.compacts = false // compaction takes nothing that the registry needs
	}
	if key := findShortened(before, after); key != "" {
		return errors.New("This change of " + key + " would delete records sooner. " + Explain(img, topic))
	}
	return nil
}

// cleanup has the settings that decide when a record may be deleted.
type cleanup struct {
	deletes, compacts, tiered       bool
	retentionMs, retentionBytes     int64
	tombstoneMs, minLagMs, maxLagMs int64
}

func cleanupOf(defaults Defaults, overrides map[string]string) cleanup {
	t, _ := defaults.StoredTopic(overrides) // the replicas log invalid settings
	return cleanup{
		deletes: t.CleanupDelete && !t.CleanupSuspended, compacts: t.Compacts(), tiered: t.RemoteStorage,
		retentionMs: orUnlimited(t.RetentionMs), retentionBytes: orUnlimited(t.RetentionBytes),
		tombstoneMs: t.DeleteRetentionMs, minLagMs: t.MinCompactionLagMs, maxLagMs: t.MaxCompactionLagMs,
	}
}

func orUnlimited(limit int64) int64 {
	if limit < 0 {
		return unlimited
	}
	return limit
}

// findShortened returns a key whose change deletes records sooner, or "".
func findShortened(before, after cleanup) string {
	expires := after.deletes && min(after.retentionMs, after.retentionBytes) < unlimited
	switch {
	case expires && !before.deletes, after.compacts && !before.compacts:
		return "cleanup.policy"
	case expires && after.retentionMs < before.retentionMs:
		return "retention.ms"
	case expires && after.retentionBytes < before.retentionBytes:
		return "retention.bytes"
	case after.compacts && after.tombstoneMs < before.tombstoneMs:
		return "delete.retention.ms"
	case after.compacts && after.minLagMs < before.minLagMs:
		return "min.compaction.lag.ms"
	case after.compacts && after.maxLagMs < before.maxLagMs:
		return "max.compaction.lag.ms"
	case before.tiered && !after.tiered:
		return config.TieredKey
	}
	return ""
}
