package policy

import (
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// Replicas adopt their leader's log start, so one broker's file could delete records for all. To prevent that, a broker
// lists the cleanup settings of its file in its registration, and all brokers follow those that keep most. The cluster
// thus knows a file before its broker can lead, and while the broker is down. When the files come to keep less although
// not all of them set the key, the controller stores the value that they had.

// KeptKey is the config of the default broker that stores what the files kept before, for as long as they keep less.
const KeptKey = meaning.KeptDefaults

// FileFeature returns what a broker's registration says about its file. It takes the defaults of the file alone, and a
// function that finds the file's lines. It is false if their values are unusable.
func FileFeature(ofFile Defaults, findLine func(key string) (string, bool)) (image.FeatureRange, bool) {
	defaults, _ := ofFile.StoredTopic(nil) // the replicas log invalid settings
	values := floorOf(defaults).toConfigs()
	isWritten := func(name string) bool {
		value, found := findLine(name)
		return found && (config.Trim(value) != "" || name == brokerPolicyKey)
	}
	var pairs []string
	for _, key := range cleanupKeys() {
		k, _ := config.Lookup(config.ScopeTopic, key)
		if slices.ContainsFunc(k.Synonyms, isWritten) {
			pairs = append(pairs, key+"="+values[key])
		}
	}
	name := meaning.FeatureCleanupPrefix + strings.Join(pairs, floorSeparator)
	return image.FeatureRange{Name: name, Max: 1}, !defaults.CleanupSuspended
}

// file is what a registration says about its broker's file. The zero value stands for an unknown file, such as that of
// Apache Kafka.
type file struct {
	isKnown bool
	pairs   string // KEY=VALUE for each of cleanupKeys that it sets
}

func fileOf(b *image.Broker) file {
	for _, f := range b.Features {
		if pairs, found := strings.CutPrefix(f.Name, meaning.FeatureCleanupPrefix); found {
			return file{isKnown: true, pairs: pairs}
		}
	}
	return file{}
}

func (f file) toConfigs() map[string]string {
	configs := map[string]string{}
	for pair := range strings.SplitSeq(f.pairs, floorSeparator) {
		if key, value, found := strings.Cut(pair, "="); found {
			configs[key] = value
		}
	}
	return configs
}

func (f file) toFloor() floor {
	result := builtInFloor()
	for key, value := range f.toConfigs() {
		result = result.with(key, value)
	}
	return result
}

func builtInFloor() floor {
	var result floor
	for _, key := range cleanupKeys() {
		k, _ := config.Lookup(config.ScopeTopic, key)
		result = result.with(key, *k.Default)
	}
	return result
}

// listFiles returns the distinct files of the registered brokers, apart from one broker's.
func listFiles(img *image.Image, except int32) []file {
	var files []file
	for b := range img.Brokers() {
		if f := fileOf(b); b.ID != except && !slices.Contains(files, f) {
			files = append(files, f)
		}
	}
	return files
}

const noBroker = -1

// combineFiles keeps every record that one of the known files keeps. It is false if none is known.
func combineFiles(files []file) (longest floor, isKnown bool) {
	for _, f := range files {
		switch {
		case f.isKnown && isKnown:
			longest = longerOf(longest, f.toFloor())
		case f.isKnown:
			longest, isKnown = f.toFloor(), true
		}
	}
	return longest, isKnown
}

// findFileDefaults returns the defaults that the cluster has where no setting is stored, and whether they are known.
func findFileDefaults(img *image.Image) (floor, bool) {
	longest, isKnown := combineFiles(listFiles(img, noBroker))
	text, _ := img.Protections().Get(KeptKey)
	kept, isStored := parseFloor(text)
	switch {
	case !isStored:
		return longest, isKnown
	case !isKnown:
		return kept, true
	}
	return longerOf(longest, kept), true
}

// PlanKept returns the value that KeptKey needs when a broker registers as next, or is unregistered if next is nil.
// The empty value means that the files suffice. A restart with the same file changes nothing.
func PlanKept(img *image.Image, resolve Resolve, broker int32, next *image.Broker) string {
	stored, _ := img.Protections().Get(KeptKey)
	previous, isRegistered := img.Broker(broker)
	if isRegistered && next != nil && fileOf(previous) == fileOf(next) {
		return stored
	}
	before, wasKnown := findFileDefaults(img)
	if !wasKnown {
		return stored
	}
	files := listFiles(img, broker)
	if next != nil {
		files = append(files, fileOf(next))
	}
	after, isKnown := combineFiles(files)
	if !isKnown {
		return before.encode()
	}
	kept := longerOf(before, after)
	lowered := kept.override(after, findUnanimous(files))
	isChosen := lowered != kept && !hasAbsentHolder(img, broker, next != nil)
	if isChosen && !shortensProtected(img, resolve, kept, lowered) {
		kept = lowered
	}
	if kept == after {
		return ""
	}
	return kept.encode()
}

// findUnanimous returns the keys that all files set. An unknown file sets none.
func findUnanimous(files []file) map[string]string {
	common := files[0].toConfigs()
	for _, f := range files[1:] {
		configs := f.toConfigs()
		maps.DeleteFunc(common, func(key, _ string) bool {
			_, isSet := configs[key]
			return !isSet
		})
	}
	return common
}

// hasAbsentHolder reports whether replicas will belong to a broker without a registration, once one broker has come or
// gone. Such a broker is being replaced, and its file is unknown meanwhile.
func hasAbsentHolder(img *image.Image, broker int32, registers bool) bool {
	isAbsent := func(id int32) bool {
		if id == broker {
			return !registers
		}
		_, isRegistered := img.Broker(id)
		return !isRegistered
	}
	for t := range img.Topics() {
		for _, p := range t.Partitions() {
			if slices.ContainsFunc(p.Replicas, isAbsent) {
				return true
			}
		}
	}
	return false
}

// shortensProtected holds the files to the rule that CheckSettings has for stored defaults.
func shortensProtected(img *image.Image, resolve Resolve, before, after floor) bool {
	if !MayProtect(img) {
		return false
	}
	cluster := img.Configs(image.ResourceBroker, "")
	old, next := replaceFile(resolve, before)(cluster, nil), replaceFile(resolve, after)(cluster, nil)
	return checkAllTopics(img, old, next) != nil
}

// replaceFile returns a Resolve that has other cleanup settings in place of the file's.
func replaceFile(resolve Resolve, fromFiles floor) Resolve {
	return func(cluster, broker map[string]string) Defaults {
		return replacedDefaults{resolve(cluster, broker), fromFiles.applyStored(cluster).applyStored(broker)}
	}
}

type replacedDefaults struct {
	others  Defaults
	cleanup floor
}

// StoredTopic implements Defaults.
func (d replacedDefaults) StoredTopic(overrides map[string]string) (*config.Topic, []config.Warning) {
	all := d.cleanup.toConfigs()
	maps.Copy(all, overrides)
	return d.others.StoredTopic(all)
}
