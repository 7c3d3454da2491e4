package main

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// facts maps the name of something that a system has to its properties. A name is a path of words: "api Fetch v18" is a part
// of "api Fetch".
type facts map[string]string

// difference is one line of the report.
type difference struct {
	name   string // "missing", "extra" or "changed", and the name of the fact
	detail string
}

// compare returns the differences in order. It leaves out the parts of what is missing or extra as a whole.
func compare(kafka, weir facts) []difference {
	found := slices.Concat(onlyIn(kafka, weir, "missing"), onlyIn(weir, kafka, "extra"))
	for _, name := range slices.Sorted(maps.Keys(kafka)) {
		if ours, ok := weir[name]; ok && ours != kafka[name] {
			found = append(found, difference{"changed " + name, fmt.Sprintf("Kafka has %q, Weir has %q", kafka[name], ours)})
		}
	}
	return found
}

func onlyIn(a, b facts, word string) []difference {
	var found []difference
	whole := "\n"
	for _, name := range slices.Sorted(maps.Keys(a)) { // a space sorts first, so parts directly follow their whole
		if _, ok := b[name]; !ok && !strings.HasPrefix(name, whole) {
			found, whole = append(found, difference{word + " " + name, a[name]}), name+" "
		}
	}
	return found
}

// intended returns the patterns in the first column of the page's tables that name differences.
func intended(page string) []string {
	var patterns []string
	quoted := regexp.MustCompile("`((?:missing|extra|changed) [^`]+)`")
	for line := range strings.Lines(page) {
		if cells := strings.Split(line, "|"); len(cells) > 2 && cells[0] == "" {
			for _, m := range quoted.FindAllStringSubmatch(cells[1], -1) {
				patterns = append(patterns, m[1])
			}
		}
	}
	return patterns
}

// report returns a line for each difference that no pattern matches, and for each pattern that matches none.
func report(found []difference, patterns []string) []string {
	var lines []string
	used := map[string]bool{}
	for _, d := range found {
		listed := false
		for _, p := range patterns {
			if ok, err := path.Match(p, d.name); ok && err == nil { // a malformed pattern is reported as unused
				listed, used[p] = true, true
			}
		}
		if !listed {
			lines = append(lines, strings.TrimSuffix(d.name+": "+d.detail, ": "))
		}
	}
	for _, p := range patterns {
		if !used[p] {
			lines = append(lines, "listed as intended, but not found: "+p)
		}
	}
	return lines
}
