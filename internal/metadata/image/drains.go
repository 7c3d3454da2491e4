package image

import (
	"strconv"
	"strings"

	"weir/internal/base/meaning"
	"weir/internal/base/sorted"
)

// DrainKey returns the config of the default broker that drains a broker. Package drain gives its values meaning.
func DrainKey(broker int32) string { return meaning.DrainPrefix + strconv.Itoa(int(broker)) }

// ParseDrainKey is the inverse of DrainKey.
func ParseDrainKey(key string) (broker int32, ok bool) {
	number, hasPrefix := strings.CutPrefix(key, meaning.DrainPrefix)
	if !hasPrefix {
		return 0, false
	}
	id, err := strconv.ParseInt(number, 10, 32)
	return int32(id), err == nil && id >= 0 && key == DrainKey(int32(id))
}

// Drains returns the values of the DrainKeys, by broker. They are not among the Configs of the default broker, so a
// tool that lists or replaces those neither sees nor drops them.
func (i *Image) Drains() sorted.Map[int32, string] { return i.drains }

// IsDrained reports whether a broker is to lead nothing and to stay out of the ISRs, as far as others can replace it.
func (i *Image) IsDrained(broker int32) bool {
	_, isDrained := i.drains.Get(broker)
	return isDrained
}

func (i *Image) setDrain(broker int32, value *string) {
	if value == nil {
		i.drains = i.drains.Delete(broker)
		return
	}
	i.drains = i.drains.Set(broker, *value)
}

func (i *Image) writeDrains(sink recordSink) bool {
	for broker, value := range sorted.All(i.drains) {
		if !sink(ConfigRecord(Resource{Type: ResourceBroker}, DrainKey(broker), &value)) {
			return false
		}
	}
	return true
}
