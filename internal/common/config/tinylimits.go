package config

import (
	"fmt"
	"strconv"
	"strings"
)

const (
	daySeconds = 86_400
	// leastRetentionBytes is the smallest segment.bytes.
	leastRetentionBytes = 1 << 20
)

// ExplainTinyLimit says why a limit of a topic, or its default, is most likely a mistake. It returns "" for other
// values and keys.
func ExplainTinyLimit(key, value string) string {
	n, err := strconv.ParseInt(Trim(value), 10, 64)
	if err != nil || n < 0 {
		return ""
	}
	const unit = "; the unit is %s, and -1 means no limit"
	switch strings.TrimPrefix(key, "log.") {
	case "retention.ms":
		isDaysInSeconds := n%daySeconds == 0 && n%minuteMs != 0 && n < hourMs
		if n < minuteMs || isDaysInSeconds {
			return fmt.Sprintf("%s=%d deletes records after only %s"+unit, key, n, describeMs(n), "milliseconds")
		}
	case "retention.minutes", "retention.hours":
		if n == 0 {
			return key + "=0 deletes records at once; -1 means no limit"
		}
	case "retention.bytes":
		if n < leastRetentionBytes {
			return fmt.Sprintf("%s=%d deletes all but the newest records, whatever their age"+unit, key, n, "bytes")
		}
	}
	return ""
}

func describeMs(ms int64) string {
	if ms < 1000 {
		return fmt.Sprintf("%d ms", ms)
	}
	return fmt.Sprintf("%d s", ms/1000)
}

// warnOfTinyLimits checks the file's defaults for retention.
func (l *loader) warnOfTinyLimits() {
	for _, unit := range []string{"ms", "minutes", "hours", "bytes"} {
		key := "log.retention." + unit
		s := l.settings[key]
		if text := ExplainTinyLimit(key, s.value); text != "" {
			l.warn(s, "%s", text)
		}
	}
}
