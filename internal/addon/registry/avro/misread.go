package avro

import (
	"cmp"
	"fmt"
	"slices"

	"weir/internal/addon/registry/schema"
)

// misreadSearch follows schema resolution, and visits each pair of records once.
type misreadSearch struct {
	seen    map[[2]*Type]bool
	reasons []schema.Reason
	steps   int
}

// FindMisreads implements schema.Misreader. Resolution goes by names and fails for another type, but it ignores logical
// types, so only those can change what a value means.
func (s *parsed) FindMisreads(writer, _ schema.Schema) []schema.Reason {
	w, ok := writer.(*parsed)
	if !ok {
		return nil
	}
	m := misreadSearch{seen: map[[2]*Type]bool{}}
	m.search(s.root, w.root, s.root.name.short, 0)
	if m.steps > schema.MaxSteps {
		return []schema.Reason{schema.TooComplex}
	}
	return m.reasons
}

func (m *misreadSearch) search(r, w *Type, path string, depth int) {
	m.steps++
	if depth > maxTypeDepth {
		m.steps = schema.MaxSteps + 1
	}
	switch {
	case m.steps > schema.MaxSteps, len(m.reasons) == schema.MaxReasons:
	case w.Kind == Union:
		for _, branch := range w.Branches {
			m.search(r, branch, path, depth+1)
		}
	case r.Kind == Union:
		if branch := m.chooseBranch(r, w); branch != nil {
			m.search(branch, w, path, depth+1)
		}
	case !resolves(r, w):
	case r.Items != nil:
		m.search(r.Items, w.Items, schema.JoinPath(path, "[]"), depth+1)
	case r.Kind == Record:
		m.searchFields(r, w, path, depth)
	case changesMeaning(r, w):
		message := fmt.Sprintf("the reader's %s takes the writer's %s without converting it; add a new field instead",
			describeMeaning(r), describeMeaning(w))
		m.reasons = append(m.reasons, schema.Reason{Kind: "LOGICAL_TYPE_CHANGED", Path: path, Message: message})
	}
}

func (m *misreadSearch) searchFields(r, w *Type, path string, depth int) {
	pair := [2]*Type{r, w}
	if m.seen[pair] {
		return
	}
	m.seen[pair] = true
	m.steps += storageSteps
	for _, f := range r.Fields {
		m.steps += 1 + len(f.aliases)
		for _, name := range append([]string{f.Name}, f.aliases...) {
			if i, found := w.positions[name]; found {
				m.search(f.Type, w.Fields[i].Type, schema.JoinPath(path, f.Name), depth+1)
			}
		}
	}
}

// chooseBranch returns the branch that reads a type, or nil. As in Java, the same type goes before a promotion.
func (m *misreadSearch) chooseBranch(union, w *Type) (chosen *Type) {
	m.steps += len(union.Branches) / 8
	for _, branch := range union.Branches {
		if branch.identity() == w.identity() {
			return branch
		}
		if chosen == nil && resolves(branch, w) {
			chosen = branch
		}
	}
	return chosen
}

// resolves reports whether a reader's type takes a writer's, whatever they hold.
func resolves(r, w *Type) bool {
	if r.Kind != w.Kind {
		return slices.Contains(promotions(w.Kind), r.Kind)
	}
	return r.Size == w.Size && (r.name.short == w.name.short || slices.Contains(r.aliases, w.name))
}

// changesMeaning lets a logical type be added or removed, since that only documents what the applications do.
// A decimal's bytes are no text, however.
func changesMeaning(r, w *Type) bool {
	if r.Kind != w.Kind && (r.Logical == "decimal" || w.Logical == "decimal") {
		return true
	}
	return r.Logical != "" && w.Logical != "" && (r.Logical != w.Logical || r.Scale != w.Scale)
}

func describeMeaning(t *Type) string {
	if t.Logical == "decimal" {
		return fmt.Sprintf("decimal with the scale %d", t.Scale)
	}
	return cmp.Or(t.Logical, string(t.Kind))
}
