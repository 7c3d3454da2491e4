package config

import (
	"fmt"
	"strings"

	"weir/internal/common/base/meaning"
)

// parseHonoured reads the column of keys.tsv that says whether Weir acts on the key.
func (k *Key) parseHonoured(column string) error {
	if reason, ok := strings.CutPrefix(column, "unneeded: "); ok && reason != "" {
		k.ByDesign = reason
		return nil
	}
	switch column {
	case "no":
	case "yes", "yes,listener", "yes,start", "yes,listener,start":
		k.Honoured = true
		k.perListener = strings.Contains(column, ",listener")
		k.atStartOnly = strings.HasSuffix(column, ",start")
	default:
		return fmt.Errorf("%s: unknown value %q in the column honoured", k.Name, column)
	}
	return nil
}

// NotTaken says why a change of a broker key takes no effect while the node runs; "" when it does, or when the key
// is unknown and not ours. It is for the log: the value is stored and described all the same, as in Kafka.
func NotTaken(name string) string {
	k, listener, ok := BaseKey(name)
	switch {
	case strings.HasPrefix(name, meaning.BalancingPrefix), strings.HasPrefix(name, meaning.StalledMovePrefix):
		return ""
	case strings.HasPrefix(name, meaning.MovePrefix), name == KeyUncleanFromFiles, name == KeyAdoptedExport:
		return ""
	case IsFileOnly(name):
		return fileOnlyReason
	case !ok && strings.HasPrefix(name, "weir."):
		if near := nearest(name); near != "" {
			return "unknown key; did you mean " + near + "?"
		}
		return "unknown key"
	case !ok:
		return ""
	case listener != "" && k.perListener:
		return ""
	case listener != "":
		return "Weir does not honour this setting of a single listener yet"
	case k.ByDesign != "":
		return k.ByDesign
	case !k.Honoured:
		return "Weir does not honour this key yet"
	case k.atStartOnly:
		return fileOnlyReason
	}
	return ""
}

// whatIsLost returns what an operator loses by an unneeded key, or "" if it is nothing.
func whatIsLost(key string) string {
	switch key {
	case "metric.reporters", "kafka.metrics.reporters":
		return "Weir runs no Java classes, so this reporter sends nothing; metrics are served by weir.metrics.listener, " +
			"and those of clients go to weir.telemetry.otlp.endpoint"
	case "security.providers":
		return "Weir runs no Java classes, and uses Go's cryptography"
	}
	return ""
}
