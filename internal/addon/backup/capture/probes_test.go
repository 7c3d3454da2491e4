package capture

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func compileWhole(text string) *regexp.Regexp {
	if text == "" {
		return nil
	}
	return regexp.MustCompile(`\A(?:` + text + `)\z`)
}

func TestProbesFindAHiddenTopicOnlyIfThereCanBeOne(t *testing.T) {
	for _, c := range []struct {
		topics, exclude string
		allowed, denied string // names, and prefixes that end in *
		isHidden        bool
	}{
		{topics: "orders|pay-[0-9]+", allowed: "orders", isHidden: true},
		{topics: "orders|pay-[0-9]+", allowed: "orders pay-*"},
		{topics: "orders|pay-[0-9]+", allowed: "orders pay-0*", isHidden: true},
		{topics: "orders|pay-[01]", allowed: "orders pay-0 pay-1"},
		{topics: ".*-events", allowed: "ord*", isHidden: true},
		{topics: ".*-events", allowed: "*"},
		{topics: ".*-events", allowed: "*", denied: "secret"},
		{topics: ".*-events", allowed: "*", denied: "secret*", isHidden: true},
		{topics: ".*-events", exclude: "secret.*", allowed: "*", denied: "secret*"},
		{topics: "(ord|pay)-[0-9]+", allowed: "ord*", isHidden: true},
		{topics: "(ord|pay)-[0-9]+", allowed: "pay*", isHidden: true},
		{topics: "orders.*", allowed: "orders", isHidden: true},
		{topics: "(?i)ORDERS", allowed: "orders ORDERS", isHidden: true},
		{topics: `ord\b.*`, allowed: "ord ord-* ord.*"},
		{topics: ".*a.{30}", allowed: "ord*", isHidden: true},
		{topics: "ord.*", allowed: "ord*"},
		{topics: "ord.*", allowed: "ord*", denied: "ord-x", isHidden: true},
		{exclude: "[^o].*", allowed: "ord*", isHidden: true},
		{exclude: "[^o].*", allowed: "o*"},
		{exclude: "any.*", allowed: "ord*", isHidden: true},
	} {
		covers := func(patterns, name string) bool {
			return slices.ContainsFunc(strings.Fields(patterns), func(p string) bool {
				prefix, isPrefix := strings.CutSuffix(p, "*")
				return name == p || isPrefix && strings.HasPrefix(name, prefix)
			})
		}
		o := Options{Topics: compileWhole(c.topics), Exclude: compileWhole(c.exclude)}
		check := func(acls string, want bool) {
			var literals, prefixes []string
			for p := range strings.FieldsSeq(acls) {
				if prefix, isPrefix := strings.CutSuffix(p, "*"); isPrefix && prefix != "" {
					prefixes = append(prefixes, prefix)
				} else {
					literals = append(literals, p)
				}
			}
			probes, err := chooseProbes(o, literals, prefixes)
			got := false
			for name := range probes {
				got = got || o.selects(name) && (!covers(c.allowed, name) || covers(c.denied, name))
			}
			if err != nil || got != want {
				t.Errorf("%+v with the ACLs %q: asked for %v: %v", c, acls, probes, err)
			}
		}
		check(c.allowed+" "+c.denied, c.isHidden)
	}
}

func TestSearchForProbesIsBounded(t *testing.T) {
	o := Options{Topics: compileWhole("[ab]{40}"), Exclude: compileWhole(".*a.{30}")}
	if _, err := chooseProbes(o, []string{"*"}, nil); !errors.Is(err, errIntricate) {
		t.Errorf("got %v", err)
	}
}
