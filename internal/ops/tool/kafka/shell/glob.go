package shell

import (
	"path"
	"strings"
)

// match is a node and the path by which it was asked for.
type match struct {
	path string
	node *node
}

// name is the last part of the path.
func (m match) name() string { return path.Base(m.path) }

// find returns what a path leads to, from the working directory or from the root. It may have * and ? for any letters, and
// {a,b} for one of several.
func (s *session) find(pattern string) []match {
	var out []match
	for _, p := range alternatives(pattern) {
		start, at := "", s.dir
		if strings.HasPrefix(p, "/") {
			start, at = "/", nil
		}
		out = append(out, s.walk(start, at, strings.FieldsFunc(p, func(r rune) bool { return r == '/' }))...)
	}
	return out
}

// walk follows parts from the folder at; shown is what of the path is behind.
func (s *session) walk(shown string, at, parts []string) []match {
	here := s.root
	for _, name := range at {
		here = here.children[name]
	}
	if len(parts) == 0 {
		if shown == "" {
			shown = "."
		}
		return []match{{shown, here}}
	}
	part, rest := parts[0], parts[1:]
	next := path.Join(shown, part)
	switch part {
	case ".":
		return s.walk(shown, at, rest)
	case "..":
		return s.walk(next, at[:max(0, len(at)-1)], rest)
	}
	var out []match
	for _, name := range here.names() {
		if ok, err := path.Match(part, name); ok && err == nil || name == part {
			out = append(out, s.walk(path.Join(shown, name), append(at[:len(at):len(at)], name), rest)...)
		}
	}
	return out
}

// alternatives spells out {a,b}, which may stand in one another's rest but not inside each other.
func alternatives(pattern string) []string {
	before, rest, ok := strings.Cut(pattern, "{")
	list, after, closed := strings.Cut(rest, "}")
	if !ok || !closed {
		return []string{pattern}
	}
	var out []string
	for _, end := range alternatives(after) {
		for _, choice := range strings.Split(list, ",") {
			out = append(out, before+choice+end)
		}
	}
	return out
}
