package lint

import (
	"fmt"
	"iter"
	"path"
	"regexp"
	"strings"
)

// manualIndex is the page that must link to every other page of the manual.
const manualIndex = "docs/README.md"

// docLink is a Markdown link to a file of this repository.
type docLink struct {
	line         int
	file, anchor string // file is relative to the repository
}

// checkDocLinks demands that every link in a Markdown file leads to an existing file and heading.
func checkDocLinks(t *tree) []Problem {
	var out []Problem
	for _, name := range sortedNames(t.text) {
		if path.Ext(name) != ".md" {
			continue
		}
		for _, l := range t.links(name) {
			switch {
			case !t.exists(l.file):
				out = append(out, Problem{name, l.line, "links to " + l.file + ", which does not exist: correct the link"})
			case l.anchor != "" && !anchors(t.text[l.file])[l.anchor]:
				out = append(out, Problem{name, l.line, "links to #" + l.anchor + ", but " + l.file + " has no such heading: correct the link"})
			}
		}
	}
	return out
}

// checkDocIndex demands that the manual's index lists every page, itself or through the README.md of a folder above the page.
func checkDocIndex(t *tree) []Problem {
	listed := map[string]bool{manualIndex: true}
	for indexes := []string{manualIndex}; len(indexes) > 0; indexes = indexes[1:] {
		for _, l := range t.links(indexes[0]) {
			if listed[l.file] || !strings.HasPrefix(l.file, path.Dir(indexes[0])+"/") {
				continue
			}
			listed[l.file] = true
			if path.Base(l.file) == "README.md" {
				indexes = append(indexes, l.file)
			}
		}
	}
	var out []Problem
	for _, name := range sortedNames(t.text) {
		if strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md" && !listed[name] {
			out = append(out, Problem{name, 1, "is not listed in " + manualIndex + ": add a link there"})
		}
	}
	return out
}

// checkDocMentions demands that a page exists if a message, comment, alert or sample names it.
func checkDocMentions(t *tree) []Problem {
	page := regexp.MustCompile(`\bdocs/[\w/-]+\.md\b`)
	var out []Problem
	for _, name := range sortedNames(t.text) {
		if strings.HasPrefix(name, "test/lint/") {
			continue // its tests name missing pages on purpose
		}
		for i, line := range strings.Split(t.text[name], "\n") {
			for _, p := range page.FindAllString(line, -1) {
				if !t.exists(p) {
					out = append(out, Problem{name, i + 1, "names " + p + ", which does not exist: correct the path"})
				}
			}
		}
	}
	return out
}

// links returns the links of a Markdown file, without those to other sites.
func (t *tree) links(name string) []docLink {
	link := regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)]*))?\)`)
	var out []docLink
	for number, line := range proseLines(t.text[name]) {
		for _, m := range link.FindAllStringSubmatch(line, -1) {
			if strings.Contains(m[1], ":") {
				continue
			}
			file := name
			if m[1] != "" {
				file = path.Join(path.Dir(name), m[1])
			}
			out = append(out, docLink{number, file, m[2]})
		}
	}
	return out
}

// anchors returns the fragments that GitHub derives from the headings of a Markdown text.
func anchors(text string) map[string]bool {
	heading, dropped := regexp.MustCompile(`^#+ +(.*)`), regexp.MustCompile(`[^\pL\pN_ -]`)
	found := map[string]bool{}
	for _, line := range proseLines(text) {
		m := heading.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		first := strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		anchor := first
		for n := 1; found[anchor]; n++ {
			anchor = fmt.Sprintf("%s-%d", first, n)
		}
		found[anchor] = true
	}
	return found
}

// proseLines yields the lines outside code blocks, with their numbers.
func proseLines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		fenced := false
		for i, line := range strings.Split(text, "\n") {
			if strings.HasPrefix(strings.TrimSpace(line), "```") {
				fenced = !fenced
			} else if !fenced && !yield(i+1, line) {
				return
			}
		}
	}
}
