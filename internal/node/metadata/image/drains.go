package image

import (
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
)

// DrainKey returns the config of the default broker that drains a broker. Package drain gives its values meaning.
func DrainKey(broker int32) string { return meaning.DrainPrefix + strconv.Itoa(int(broker)) }

// ParseDrainKey is the inverse of DrainKey.
func ParseDrainKey(key string) (broker int32, ok bool) {
	return parseBrokerKey(key, meaning.DrainPrefix)
}

// RejoiningKey returns the config of the default broker that marks a broker as rejoining. Only the controller sets it.
func RejoiningKey(broker int32) string { return meaning.RejoiningPrefix + strconv.Itoa(int(broker)) }

func parseBrokerKey(key, prefix string) (broker int32, ok bool) {
	number, hasPrefix := strings.CutPrefix(key, prefix)
	if !hasPrefix {
		return 0, false
	}
	id, err := strconv.ParseInt(number, 10, 32)
	return int32(id), err == nil && id >= 0 && number == strconv.FormatInt(id, 10)
}

// Drains returns the values of the DrainKeys, by broker. They are not among the Configs of the default broker, so a
// tool that lists or replaces those neither sees nor drops them.
func (i *Image) Drains() sorted.Map[int32, string] { return i.drains }

// IsDrained reports whether a broker is to lead nothing and to stay out of the ISRs, as far as others can replace it.
func (i *Image) IsDrained(broker int32) bool {
	_, isDrained := i.drains.Get(broker)
	return isDrained
}

// IsRejoining reports whether a broker's drain has ended, and it has not been in all its ISRs since.
func (i *Image) IsRejoining(broker int32) bool {
	_, isRejoining := i.rejoining.Get(broker)
	return isRejoining
}

func setByBroker(values sorted.Map[int32, string], broker int32, value *string) sorted.Map[int32, string] {
	if value == nil {
		return values.Delete(broker)
	}
	return values.Set(broker, *value)
}

func (i *Image) writeDrains(sink recordSink) bool {
	return writeByBroker(sink, i.drains, DrainKey) && writeByBroker(sink, i.rejoining, RejoiningKey)
}

func writeByBroker(sink recordSink, values sorted.Map[int32, string], keyOf func(int32) string) bool {
	for broker, value := range sorted.All(values) {
		if !sink(ConfigRecord(Resource{Type: ResourceBroker}, keyOf(broker), &value)) {
			return false
		}
	}
	return true
}
