package login

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// values reads typed settings or JAAS options, and keeps the first error.
type values struct {
	from map[string]string
	err  error
}

// text returns the fallback for an empty value too.
func (v *values) text(key, fallback string) string {
	return cmp.Or(strings.TrimSpace(v.from[key]), fallback)
}

func (v *values) fail(key, want string) {
	if v.err == nil {
		v.err = fmt.Errorf("%s must be %s", key, want)
	}
}

func (v *values) duration(key string, fallback int64, unit time.Duration) time.Duration {
	n, err := strconv.ParseInt(v.text(key, strconv.FormatInt(fallback, 10)), 10, 64)
	if err != nil || n < 0 {
		v.fail(key, "a whole number of at least 0")
	}
	const longest = math.MaxInt64 / 4 // sums of a few must not overflow
	return time.Duration(min(n, int64(longest/unit))) * unit
}

func (v *values) fraction(key, fallback string) float64 {
	f, err := strconv.ParseFloat(v.text(key, fallback), 64)
	if err != nil || math.IsNaN(f) || f < 0 || f > 1 {
		v.fail(key, "a number from 0 to 1")
	}
	return f
}

func (v *values) flag(key string) bool {
	text := strings.ToLower(v.text(key, "false"))
	if text != "true" && text != "false" {
		v.fail(key, "true or false")
	}
	return text == "true"
}

// withPrefix returns the entries whose keys have a prefix, without it.
func withPrefix(from map[string]string, prefix string) map[string]string {
	found := map[string]string{}
	for key, value := range from {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			found[rest] = value
		}
	}
	return found
}
