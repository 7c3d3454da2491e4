package cli

import "strings"

// What most tools of Apache Kafka demand of their flags, in its words.

// Need refuses a line on which one of these flags is missing.
func (g *Given) Need(names ...string) error {
	for _, n := range names {
		if !g.Has(n) {
			return Failf("Missing required argument \"[%s]\"", n)
		}
	}
	return nil
}

// Alone refuses a line on which a flag stands beside one of the others.
func (g *Given) Alone(flag string, others ...string) error {
	if !g.Has(flag) {
		return nil
	}
	for _, o := range others {
		if g.Has(o) {
			return Failf("Option \"[%s]\" can't be used with option \"[%s]\"", flag, o)
		}
	}
	return nil
}

// Items are the parts of a list with commas, without spaces around them and without empty ones at its end.
func Items(list string) []string {
	if list = strings.TrimRight(list, ", \t\r\n"); list == "" {
		return nil
	}
	items := strings.Split(list, ",")
	for i, item := range items {
		items[i] = strings.TrimSpace(item)
	}
	return items
}

// Properties are the values of flags that take key=value. One without a value gets an empty one.
func (g *Given) Properties(names ...string) []string {
	var out []string
	for _, n := range names {
		for _, s := range g.Values(n) {
			if !strings.Contains(s, "=") {
				s += "="
			}
			out = append(out, s)
		}
	}
	return out
}
