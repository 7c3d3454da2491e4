package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"weir/internal/common/config"
)

// misspeltRacks reports racks whose names differ only in case, spaces or punctuation, because one site then counts as two.
func misspeltRacks(c *Cluster) (out []Finding) {
	if !c.rackRule().On() {
		return nil
	}
	spellings := map[string][]string{}
	for _, b := range c.Brokers {
		if key := lettersAndDigits(b.Rack); key != "" && !slices.Contains(spellings[key], b.Rack) {
			spellings[key] = append(spellings[key], b.Rack)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(spellings)) {
		if names := spellings[key]; len(names) > 1 {
			out = append(out, Finding{
				Severity: Risk, Title: fmt.Sprintf("the racks %q differ only in spelling", names),
				Why:   "each counts as a site under " + config.KeyMinRacks + ", so if they are one site, it can acknowledge a write alone",
				Cures: []Cure{{What: "give the brokers of one site the same broker.rack, and restart them one at a time"}},
			})
		}
	}
	return out
}

func lettersAndDigits(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}
