package amount

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	"weir/internal/common/base/lazy"
)

// scale is a unit and its size in milliseconds or bytes.
type scale struct {
	name string
	size int64
}

const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

// Both lists begin with the units that Meaning prefers.
var (
	timeScales = []scale{{"d", day}, {"h", hour}, {"m", minute}, {"s", second}, {"ms", 1}, {"w", 7 * day}, {"min", minute}}
	sizeScales = []scale{
		{"PiB", 1 << 50}, {"PB", 1e15}, {"TiB", 1 << 40}, {"TB", 1e12}, {"GiB", 1 << 30}, {"GB", 1e9},
		{"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10}, {"kB", 1e3}, {"KB", 1e3}, {"B", 1},
	}
)

// measure is what the number of a setting counts.
type measure struct {
	scales []scale
	unit   int64
	noun   string
	advice string
}

func durationIn(unit int64, noun string) measure {
	return measure{timeScales, unit, noun, "a duration with w, d, h, m, s or ms, such as 7d"}
}

// measureOf tells the unit from the key's name, so that it also knows keys that only Apache Kafka has.
func measureOf(key string) (measure, bool) {
	switch key[strings.LastIndexAny(key, "._")+1:] {
	case "ms":
		return durationIn(1, "milliseconds"), true
	case "seconds":
		return durationIn(second, "seconds"), true
	case "minutes":
		return durationIn(minute, "minutes"), true
	case "hours":
		return durationIn(hour, "hours"), true
	}
	return measure{sizeScales, 1, "bytes", "a size with B, kB, MB, GB, TB or KiB, MiB, GiB, TiB, such as 10GiB"}, sizeKey().MatchString(key)
}

var (
	sizeKey = lazy.Regexp(`\.bytes(\.|$)|_byte_rate$|\.throttled\.rate$|\.(buffer|receive)\.size$`)
	rateKey = lazy.Regexp(`rate$|\.per\.sec`)
	// retentionKey matches the keys for which -1 lifts the limit.
	retentionKey = lazy.Regexp(`^(log\.)?(local\.)?retention\.[a-z]+$`)
	grouped      = lazy.Regexp(`^-?[1-9]\d{0,2}(,\d{3})+$`)
	term         = lazy.Regexp(`^(\d{1,20}(?:\.\d{1,20})?) ?([A-Za-z]+) ?`)
)

const unlimited = "unlimited"

// Ungroup removes the commas from a whole number such as 12,345. It returns any other text unchanged, such as 1,5.
func Ungroup(text string) string {
	if !grouped().MatchString(text) {
		return text
	}
	return strings.ReplaceAll(text, ",", "")
}

// sum adds terms such as "1d12h", exactly. Units are case-sensitive, because 1M may mean a month and 1Gb a gigabit.
func (m measure) sum(text string) (*big.Rat, bool) {
	const maxTerms = 8
	total := new(big.Rat)
	for range maxTerms {
		match := term().FindStringSubmatch(text)
		if match == nil {
			break
		}
		var size int64
		for _, s := range m.scales {
			if s.name == match[2] {
				size = s.size
			}
		}
		n, ok := new(big.Rat).SetString(match[1])
		if !ok || size == 0 {
			break
		}
		total.Add(total, n.Mul(n, big.NewRat(size, m.unit)))
		if text = text[len(match[0]):]; text == "" {
			return total, true
		}
	}
	return nil, false
}

// Setting converts a value with a unit, such as 7d for retention.ms or 10GiB for retention.bytes, into the number that brokers
// expect. It also reads what pages print: 1,000, unlimited, and 1MB/s for a rate.
// A plain number, any other word and the value of any other key are returned unchanged.
func Setting(key, value string) (string, error) {
	m, ok := measureOf(key)
	text := strings.TrimSpace(value)
	if rate, isRate := strings.CutSuffix(text, "/s"); ok && isRate && rateKey().MatchString(key) {
		text, value = rate, rate
	}
	switch {
	case ok && text != Ungroup(text):
		return Ungroup(text), nil
	case ok && text == unlimited && retentionKey().MatchString(key):
		return "-1", nil
	case ok && text == unlimited:
		return strconv.FormatInt(math.MaxInt64, 10), nil
	}
	if _, err := strconv.ParseFloat(text, 64); !ok || err == nil || text == "" || text[0] < '0' || text[0] > '9' {
		return value, nil
	}
	n, ok := m.sum(text)
	switch {
	case !ok:
		return "", fmt.Errorf("%s takes a number of %s or %s, not %.40q", key, m.noun, m.advice, value)
	case !n.IsInt():
		return "", fmt.Errorf("%s takes a whole number of %s, and %s is not one", key, m.noun, text)
	case !n.Num().IsInt64():
		return "", fmt.Errorf("%s=%s is too large", key, text)
	}
	return n.Num().String(), nil
}

// Unit returns what a setting's plain number counts, such as "milliseconds", or "" if it is no size or time.
func Unit(key, value string) string {
	m, ok := measureOf(key)
	if n, err := strconv.ParseInt(value, 10, 64); !ok || err != nil || n <= 0 {
		return ""
	}
	return m.noun
}

// Meaning returns the value of a setting with a unit, as Setting reads it, or "unlimited". It returns "" if that would not be
// easier to read than the number.
func Meaning(key, value string) string {
	m, ok := measureOf(key)
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case !ok || err != nil:
		return ""
	case n == math.MaxInt64, n == -1 && strings.Contains(key, "retention."):
		return unlimited
	case n <= 0 || n > math.MaxInt64/m.unit:
		return ""
	}
	for _, s := range m.scales {
		if n*m.unit%s.size == 0 {
			if s.size == m.unit {
				break
			}
			return strconv.FormatInt(n*m.unit/s.size, 10) + s.name
		}
	}
	return ""
}
