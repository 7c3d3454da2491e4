package policy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/base/meaning"
	"weir/internal/config"
	"weir/internal/metadata/image"
)

// DefaultsKey returns the config in which a broker publishes its cleanup defaults, in the format of a floor.
func DefaultsKey(broker int32) string {
	return meaning.CleanupDefaultsPrefix + strconv.Itoa(int(broker))
}

// IsDefaultsKey reports whether a config has a broker's published defaults.
func IsDefaultsKey(key string) bool { return strings.HasPrefix(key, meaning.CleanupDefaultsPrefix) }

// IsPlannedKey reports whether PlanFloors can return a config.
func IsPlannedKey(key string) bool { return IsFloorKey(key) || IsDefaultsKey(key) }

func findPublished(img *image.Image, broker int32) (floor, bool) {
	text, _ := img.Protections().Get(DefaultsKey(broker))
	return parseFloor(text)
}

// findDefaults returns a broker's published defaults with the stored ones applied, because a broker that is stopped or
// slow has not published the latest change of those.
func findDefaults(img *image.Image, broker int32) (floor, bool) {
	defaults, published := findPublished(img, broker)
	for _, resource := range []string{"", strconv.Itoa(int(broker))} {
		defaults = defaults.applyStored(img.Configs(image.ResourceBroker, resource))
	}
	return defaults, published
}

// applyStored returns f with the valid cleanup settings among stored broker configs.
func (f floor) applyStored(configs map[string]string) floor {
	for i, key := range brokerCleanupKeys() {
		if value := config.Trim(configs[key]); value != "" {
			f = f.with(cleanupKeys()[i], value)
		}
	}
	return f
}

// PlanFloors returns the configs that a broker has to store for some topics: first its defaults, and once the image has
// those, the floors of the topics that it leads.
func PlanFloors(img *image.Image, broker int32, defaults Defaults, topics []*image.Topic) map[string]string {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *image.Topic) bool { return !needsFloor(img, t.Name) })
	published, hasPublished := findPublished(img, broker)
	if len(topics) == 0 && !hasPublished {
		return nil
	}
	own, _ := defaults.StoredTopic(nil) // the replicas log invalid settings
	if own.CleanupSuspended {           // its values are fallbacks
		return nil
	}
	if floorOf(own) != published {
		return map[string]string{DefaultsKey(broker): floorOf(own).encode()}
	}
	planned := map[string]string{}
	resolved := map[string]floor{} // by overrides, which are slow to resolve, and the same for many topics
	for _, t := range topics {
		leaders, replicas := listHolders(t)
		if !slices.Contains(leaders, broker) {
			continue
		}
		inherited, known := findInherited(img, t.Name, leaders, replicas)
		if !known {
			continue
		}
		overrides := FindLastingOverrides(img, t.Name)
		key := fmt.Sprintf("%q", overrides)
		if _, found := resolved[key]; !found {
			settings, _ := defaults.StoredTopic(overrides)
			resolved[key] = floorOf(settings)
		}
		if value := raiseStored(img, t.Name, inherited.override(resolved[key], overrides)); value != "" {
			planned[FloorKey(t.ID)] = value
		}
	}
	return planned
}

func listHolders(t *image.Topic) (leaders, replicas []int32) {
	for _, p := range t.Partitions() {
		if p.Leader != image.NoLeader {
			leaders = append(leaders, p.Leader)
		}
		replicas = append(replicas, p.Replicas...)
	}
	slices.Sort(leaders)
	slices.Sort(replicas)
	return slices.Compact(leaders), slices.Compact(replicas)
}

// findInherited returns the defaults that a topic's floor should reach. A first floor keeps what any leader keeps.
// Later it rises only to what all replicas keep, or one broker that lacks a limit would fill the disks of all.
func findInherited(img *image.Image, topic string, leaders, replicas []int32) (floor, bool) {
	stored, found := findFloor(img, topic)
	brokers, combine := leaders, longerOf
	if found {
		brokers, combine = replicas, shorterOf
	}
	result, _ := findDefaults(img, brokers[0])
	for _, broker := range brokers {
		defaults, published := findDefaults(img, broker)
		if !published {
			return stored, found
		}
		result = combine(result, defaults)
	}
	return result, true
}

// raiseStored returns a topic's floor with those proposed values that keep more, or that the topic sets itself.
// It returns "" if that changes nothing.
func raiseStored(img *image.Image, topic string, proposed floor) string {
	stored, found := findFloor(img, topic)
	if !found {
		return proposed.encode()
	}
	raised := longerOf(stored, proposed)
	if raised.policy != proposed.policy { // otherwise a wrong file could end all cleanup, even after its correction
		raised.policy = stored.policy
	}
	raised = raised.override(proposed, img.Configs(image.ResourceTopic, topic))
	if raised == stored {
		return ""
	}
	return raised.encode()
}

// MergePlanned returns what the controller stores for a result of PlanFloors, or "" for nothing. The broker may not
// have seen another leader's floor, or the end of the protection.
func MergePlanned(img *image.Image, key, value string) (string, error) {
	proposed, valid := parseFloor(value)
	if !valid {
		return "", fmt.Errorf("%.100q is not a retention floor", value)
	}
	if IsDefaultsKey(key) && !IsObsolete(img, key, value) {
		return proposed.encode(), nil
	}
	t, exists := findFloorTopic(img, key)
	if !exists || !needsFloor(img, t.Name) {
		return "", nil
	}
	return raiseStored(img, t.Name, proposed), nil
}

// IsObsolete reports whether a config is an exemption, a floor or a broker's defaults, and has no effect. It has to be
// removed, or it would apply again under a later protection.
func IsObsolete(img *image.Image, key, value string) bool {
	switch {
	case IsFloorKey(key):
		t, exists := findFloorTopic(img, key)
		return !exists || !needsFloor(img, t.Name)
	case IsDefaultsKey(key):
		for b := range img.Brokers() {
			if key == DefaultsKey(b.ID) {
				return false
			}
		}
		return true
	}
	_, isExemption := ParseExemptionKey(key)
	return isExemption && !IsExemptionInForce(img, key, value)
}

// FloorsKey, in a DescribeConfigs of the default broker beside ListKey, adds a row for each result of DescribeFloor.
// The row's name is FloorsKey, a dot and the topic's name.
const FloorsKey = meaning.ReportFloors

// NoFloor describes a protected topic that lacks a floor.
const NoFloor = "none"

// DescribeFloor returns NoFloor, or names a default of a replica's broker that is below the floor, or returns "".
func DescribeFloor(img *image.Image, t *image.Topic) string {
	if !needsFloor(img, t.Name) {
		return ""
	}
	stored, found := findFloor(img, t.Name)
	if !found {
		return NoFloor
	}
	_, replicas := listHolders(t)
	for _, broker := range replicas {
		defaults, published := findDefaults(img, broker)
		own := defaults.override(stored, img.Configs(image.ResourceTopic, t.Name))
		if key := findShortened(stored.toCleanup(), own.toCleanup()); published && key != "" {
			return fmt.Sprintf("%s=%s, but %s on broker %d", key, stored.toConfigs()[key], own.toConfigs()[key], broker)
		}
	}
	return ""
}
