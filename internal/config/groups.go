package config

import (
	"strings"
	"time"
)

// groupBoundKeys returns the broker keys that bound a group key from below and from above; "" where there is none.
func groupBoundKeys(name string) (low, high string) {
	if name == "streams.num.standby.replicas" {
		return "", "group.streams.max.standby.replicas"
	}
	kind, what, _ := strings.Cut(name, ".")
	low, high = "group."+kind+".min."+what, "group."+kind+".max."+what
	if _, ok := Lookup(ScopeBroker, low); !ok {
		return "", ""
	}
	return low, high
}

// groupSetting resolves a group key: the group's own value, or else the broker's. An own value is clamped to the broker's
// minimum and maximum, which may have changed since it was stored. One that does not parse counts as not set.
func (e *Effective) groupSetting(name string, overrides map[string]string) value {
	k, ok := Lookup(ScopeGroup, name)
	if !ok {
		panic("BUG: no group key " + name)
	}
	if raw, own := overrides[name]; own {
		if v, bad := k.parse(raw); bad == nil {
			low, high := groupBoundKeys(name)
			if low != "" {
				v.n = max(v.n, e.Long(low))
			}
			if high != "" {
				v.n = min(v.n, e.Long(high))
			}
			return v
		}
	}
	if len(k.Synonyms) > 0 {
		return e.values[k.Synonyms[0]]
	}
	return k.defaultValue()
}

// GroupMs resolves a group key that counts milliseconds.
func (e *Effective) GroupMs(name string, overrides map[string]string) time.Duration {
	return time.Duration(e.groupSetting(name, overrides).n) * time.Millisecond
}

func (r resolved) millis(key string) time.Duration {
	return time.Duration(r.Long(key)) * time.Millisecond
}
