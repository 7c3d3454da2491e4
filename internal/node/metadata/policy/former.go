package policy

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// A client can remove a setting without meaning to, because AlterConfigs drops all that it does not list. So the
// controller stores the former value of each removed cleanup setting. That is a floor for the topics which inherit its
// replacement, until somebody sets a value.

// Former is a stored value that a topic, a broker or the cluster no longer has.
type Former struct {
	Owner   string // "topic.ID", "broker.ID" or "cluster"
	Setting string
	Value   string
	UntilMs int64 // when release 0.9 would end it
}

const (
	topicOwner, brokerOwner, clusterOwner = "topic.", "broker.", "cluster"
	formerSeparator                       = ":"

	endlessMs = math.MaxInt64

	// loweredPrefix, before a limit's key in Former.Setting, marks a limit that somebody has lowered while a former
	// policy was in force. That asks for deletion, as in a purge of a compacted topic.
	loweredPrefix = "lowered."
)

// Key returns the config that stores f.
func (f Former) Key() string {
	fields := []string{f.Owner, f.Setting, strconv.FormatInt(f.UntilMs, 10)}
	return meaning.FormerSettingPrefix + strings.Join(fields, formerSeparator)
}

// AllFormer returns the stored former settings.
func AllFormer(img *image.Image) iter.Seq[Former] { return scanFormer(img, "") }

func scanFormer(img *image.Image, prefix string) iter.Seq[Former] {
	prefix = meaning.FormerSettingPrefix + prefix
	return func(yield func(Former) bool) {
		for key, value := range sorted.From(img.Protections(), prefix) {
			if !strings.HasPrefix(key, prefix) {
				return
			}
			f, valid := parseFormer(key, value)
			if valid && !yield(f) {
				return
			}
		}
	}
}

func parseFormer(key, value string) (Former, bool) {
	fields := strings.Split(strings.TrimPrefix(key, meaning.FormerSettingPrefix), formerSeparator)
	if !strings.HasPrefix(key, meaning.FormerSettingPrefix) || len(fields) != 3 {
		return Former{}, false
	}
	untilMs, err := strconv.ParseInt(fields[2], 10, 64)
	f := Former{Owner: fields[0], Setting: fields[1], Value: value, UntilMs: untilMs}
	return f, err == nil && f.Key() == key
}

func listFormer(img *image.Image, owner string) []Former {
	return slices.Collect(scanFormer(img, owner+formerSeparator))
}

// topicKey returns the key of topics that f is a value or a default for, or "" for a mark.
func (f Former) topicKey() string {
	if slices.Contains(cleanupKeys(), f.Setting) {
		return f.Setting
	}
	if i := slices.Index(brokerCleanupKeys(), f.Setting); i >= 0 {
		return cleanupKeys()[i]
	}
	return ""
}

// addsTo reports whether f matters beside some defaults. A limit that keeps no more would only resist a later,
// deliberate change of the defaults.
func (f Former) addsTo(defaults floor) bool {
	changed := defaults.with(f.topicKey(), f.Value)
	return changed.policy != defaults.policy || longerOf(defaults, changed) != defaults
}

// ListFormerOf returns the former settings of a topic, which end with it.
func ListFormerOf(img *image.Image, topic uuid.UUID) []Former {
	return listFormer(img, topicOwner+topic.String())
}

// findReplacements returns what a resource inherits for the keys that it does not set, and whether that is known.
func findReplacements(img *image.Image, res image.Resource) (floor, bool) {
	if res.Type == image.ResourceTopic {
		return findClusterDefaults(img)
	}
	fromFiles, isKnown := findFileDefaults(img)
	if res.Name == "" {
		return fromFiles, isKnown
	}
	return fromFiles.applyStored(img.Configs(image.ResourceBroker, "")), isKnown
}

// listRemoved returns the former settings that changes of a resource's current configs leave.
func listRemoved(img *image.Image, res image.Resource, owner string, changes map[string]*string) (removed []Former) {
	keys, current := brokerCleanupKeys(), img.Configs(res.Type, res.Name)
	if res.Type == image.ResourceTopic {
		keys, current = cleanupKeys(), FindLastingOverrides(img, res.Name) // the end of a restore loses nothing
	}
	for _, key := range keys {
		value, changed := changes[key]
		if old, had := current[key]; had && changed && value == nil {
			removed = append(removed, Former{owner, key, old, endlessMs})
		}
	}
	if len(removed) == 0 {
		return nil
	}
	replacements, isKnown := findReplacements(img, res)
	return slices.DeleteFunc(removed, func(f Former) bool { return isKnown && !f.addsTo(replacements) })
}

// PlanDeparture returns the former settings that a broker leaves when it is unregistered, because the values that are
// stored for it then stop counting.
func PlanDeparture(img *image.Image, broker int32) []Former {
	res := image.Resource{Type: image.ResourceBroker, Name: strconv.Itoa(int(broker))}
	removals := map[string]*string{}
	for _, key := range brokerCleanupKeys() {
		removals[key] = nil
	}
	return listRemoved(img, res, brokerOwner+res.Name, removals)
}

// findOwner is false for a copy, which follows its source, and for the topics whose cleanup brokers decide.
func findOwner(img *image.Image, res image.Resource) (string, bool) {
	switch {
	case res == image.Resource{Type: image.ResourceBroker}:
		return clusterOwner, true
	case res.Type == image.ResourceBroker:
		return brokerOwner + res.Name, true
	}
	t, exists := img.Topic(res.Name)
	if res.Type != image.ResourceTopic || !exists || config.HoldsState(t.Name) || img.IsCopy(t.Name) {
		return "", false
	}
	return topicOwner + t.ID.String(), true
}

// PlanFormer returns what to store and to remove together with changes of a resource's configs, in which nil is a
// removal. It calls defaults only if it needs them.
func PlanFormer(
	img *image.Image, defaults func() Defaults, res image.Resource, changes map[string]*string,
) (stored, ended []Former) {
	owner, found := findOwner(img, res)
	if !found {
		return nil, nil
	}
	stored = listRemoved(img, res, owner, changes)
	candidates := listFormer(img, owner)
	if owner == clusterOwner { // those of single brokers apply to the whole cluster too
		candidates = slices.AppendSeq(candidates, scanFormer(img, brokerOwner))
	}
	var inForce []Former
	_, changesPolicy := changes[policyKey]
	for _, f := range candidates {
		if changes[f.Setting] != nil || changesPolicy && strings.HasPrefix(f.Setting, loweredPrefix) {
			ended = append(ended, f)
		} else {
			inForce = append(inForce, f)
		}
	}
	// A client that drops the policy while it lowers a limit most likely meant to change only that limit.
	dropsPolicy := slices.ContainsFunc(stored, func(f Former) bool { return f.Setting == policyKey })
	if res.Type != image.ResourceTopic || dropsPolicy {
		return stored, ended
	}
	inForce = slices.AppendSeq(slices.AppendSeq(inForce, scanFormer(img, brokerOwner)), scanFormer(img, clusterOwner))
	if !slices.ContainsFunc(inForce, func(f Former) bool { return f.topicKey() == policyKey }) {
		return stored, ended
	}
	inherited := defaults()
	if cluster, isKnown := findClusterDefaults(img); isKnown {
		inherited = replacedDefaults{inherited, cluster}
	}
	resolved, _ := inherited.StoredTopic(FindLastingOverrides(img, res.Name)) // the replicas log invalid settings
	before := floorOf(resolved)
	for i, key := range retentionKeys() {
		if value := changes[key]; value != nil && before.with(key, *value).limit(i) < before.limit(i) {
			stored = append(stored, Former{owner, loweredPrefix + key, *value, endlessMs})
		}
	}
	return stored, ended
}

// listInherited returns the former settings that a topic would follow if they had not been removed, the topic's own
// first. It includes the marks of the limits that the topic still has.
func listInherited(img *image.Image, topic string) []Former {
	if img.Protections().Len() == 0 {
		return nil
	}
	owner, found := findOwner(img, image.Resource{Type: image.ResourceTopic, Name: topic})
	if !found {
		return nil
	}
	all := slices.Concat(listFormer(img, owner), listFormerDefaults(img))
	overrides := img.Configs(image.ResourceTopic, topic)
	return slices.DeleteFunc(all, func(f Former) bool {
		if key, isMark := strings.CutPrefix(f.Setting, loweredPrefix); isMark {
			return overrides[key] != f.Value
		}
		_, isSetByTopic := overrides[f.topicKey()]
		return isSetByTopic
	})
}

// listFormerDefaults returns the former settings of brokers and of the cluster, unless every broker has its own value.
func listFormerDefaults(img *image.Image) []Former {
	all := slices.AppendSeq(slices.Collect(scanFormer(img, brokerOwner)), scanFormer(img, clusterOwner))
	return slices.DeleteFunc(all, func(f Former) bool {
		for b := range img.Brokers() {
			if _, isSet := img.Configs(image.ResourceBroker, strconv.Itoa(int(b.ID)))[f.Setting]; !isSet {
				return false
			}
		}
		return img.NumBrokers() > 0
	})
}

// ApplyFloors returns the overrides that a topic's logs follow. They include those of ApplyFloor, and the former
// settings that keep more than their replacements. If there are such settings, it describes them.
func (in Inheritance) ApplyFloors(img *image.Image, topic string) (map[string]string, *Reprieve) {
	overrides, _ := in.ApplyFloor(img, topic)
	former := listInherited(img, topic)
	if len(former) == 0 {
		return overrides, nil
	}
	own, kept := keepFormer(in.own, overrides, former)
	all, replaced := replaceShorter(overrides, own, kept)
	if replaced == nil {
		return overrides, nil
	}
	return all, describeReprieve(own, former)
}

// keepFormer returns what a topic keeps without its former settings, and with them.
func keepFormer(defaults Defaults, overrides map[string]string, former []Former) (own, kept floor) {
	resolved, _ := defaults.StoredTopic(overrides) // the replicas log invalid settings
	own = floorOf(resolved)
	kept = own
	for _, f := range former {
		kept = longerOf(kept, own.with(f.topicKey(), f.Value))
	}
	return own, kept.applyLowered(own, former)
}

// FormerKey, in a DescribeConfigs, returns a row for each result of ListHeld, named FormerKey, a dot and the setting.
const FormerKey = meaning.ReportFormer

// ListHeld returns the values that are in force although a description may not show them, by the keys of a topic, a
// broker or the cluster. For a topic, they are the removed settings that keep more than the defaults. The others also
// have the cluster's defaults that keep more than some broker's file. Setting such a key can end that.
func ListHeld(img *image.Image, defaults Defaults, res image.Resource) map[string]string {
	if _, found := findOwner(img, res); !found {
		return nil
	}
	if res.Type == image.ResourceTopic {
		return listHeldOfTopic(img, defaults, res.Name)
	}
	held := map[string]string{}
	for _, f := range slices.Concat(listFormerDefaults(img), listBeyondFiles(img)) {
		key := f.topicKey()
		kept := floor{}.with(key, f.Value)
		if other, isHeld := held[f.Setting]; isHeld {
			kept = longerOf(kept, floor{}.with(key, other))
		}
		held[f.Setting] = kept.toConfigs()[key]
	}
	return held
}

// listBeyondFiles returns the defaults that the files give the cluster, where one file alone would keep less.
func listBeyondFiles(img *image.Image) (beyond []Former) {
	fromFiles, isKnown := findFileDefaults(img)
	if !isKnown {
		return nil
	}
	files, values := listFiles(img, noBroker), fromFiles.toConfigs()
	for i, key := range cleanupKeys() {
		f := Former{Setting: brokerCleanupKeys()[i], Value: values[key]}
		_, isStored := img.Configs(image.ResourceBroker, "")[f.Setting]
		keepsLess := func(own file) bool { return own.isKnown && f.addsTo(own.toFloor()) }
		if !isStored && slices.ContainsFunc(files, keepsLess) {
			beyond = append(beyond, f)
		}
	}
	return beyond
}

func listHeldOfTopic(img *image.Image, defaults Defaults, topic string) map[string]string {
	former := listInherited(img, topic)
	if len(former) == 0 {
		return nil
	}
	overrides, _ := Inherit(img, defaults).ApplyFloor(img, topic)
	own, kept := keepFormer(defaults, overrides, former)
	_, replaced := replaceShorter(overrides, own, kept)
	return replaced
}

// applyLowered lets the limits that somebody has lowered, and no others, delete despite a former policy.
func (f floor) applyLowered(own floor, former []Former) floor {
	if f.policy&deletes == own.policy&deletes {
		return f
	}
	lowered := f
	for i, key := range retentionKeys() {
		lowered.limits[i] = -1
		if slices.ContainsFunc(former, func(mark Former) bool { return mark.Setting == loweredPrefix+key }) {
			lowered.limits[i] = own.limits[i]
			lowered.policy |= deletes
		}
	}
	if lowered.policy == f.policy {
		return f
	}
	return lowered
}

// Reprieve describes the former settings of one owner that keep a topic's records.
type Reprieve struct {
	Owner    string   // "topic", "broker" or "cluster"
	Settings []string // as KEY=VALUE
}

// describeReprieve leaves out the limits that keep less than the defaults, because restoring those would delete.
func describeReprieve(own floor, former []Former) *Reprieve {
	keepsMore := func(f Former) bool { return longerOf(own, own.with(f.topicKey(), f.Value)) != own }
	owner := former[slices.IndexFunc(former, keepsMore)].Owner
	kind, _, _ := strings.Cut(owner, ".")
	r := &Reprieve{Owner: kind}
	for _, f := range former {
		isOtherPolicy := own.with(f.topicKey(), f.Value).policy != own.policy
		if f.Owner == owner && (keepsMore(f) || isOtherPolicy) {
			r.Settings = append(r.Settings, f.Setting+"="+strings.Join(strings.Fields(f.Value), ""))
		}
	}
	return r
}

// Command returns the command that restores the settings, without the flags for a connection.
func (r Reprieve) Command(topic string) string {
	settings := strings.Join(r.Settings, " ")
	if r.Owner+"." == topicOwner {
		return fmt.Sprintf("weir topic set %s %s --yes", topic, settings)
	}
	return fmt.Sprintf("weir cluster set %s --yes", settings)
}
