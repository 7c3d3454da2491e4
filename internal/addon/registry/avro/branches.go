package avro

import (
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"strings"
)

// Branch says which type a value of a union had. Plain JSON does not show that, so an edited copy needs it.
type Branch struct {
	Path  []Step
	Value jsontext.Value
	Type  *Type
}

// Step leads to a record's field or a map's value by its name, or else to an array's item.
type Step struct {
	Name    string
	IsIndex bool
	Index   int
}

// formerBranches holds the branches of the value that is being edited, by their paths without the indexes.
type formerBranches map[string]*formerPlace

// formerPlace has the branches of one place in all items of its arrays. An edit may have moved those items.
type formerPlace struct {
	only    *Type // nil if they differ
	byValue map[string][]Branch
}

func indexFormerBranches(branches []Branch) formerBranches {
	index := formerBranches{}
	for _, b := range branches {
		key := joinNames(b.Path)
		place := index[key]
		if place == nil {
			place = &formerPlace{only: b.Type, byValue: map[string][]Branch{}}
			index[key] = place
		}
		if place.only != b.Type {
			place.only = nil
		}
		value := canonicalize(string(b.Value))
		place.byValue[value] = append(place.byValue[value], b)
	}
	return index
}

func joinNames(path []Step) string {
	var key strings.Builder
	for _, step := range path {
		if !step.IsIndex {
			key.WriteString(strconv.Quote(step.Name))
		}
		key.WriteByte('/')
	}
	return key.String()
}

// canonicalize removes what a tool such as jq may change without an edit.
func canonicalize(text string) string {
	value := jsontext.Value(text)
	if value.Canonicalize() != nil {
		return text
	}
	return string(value)
}

// find returns the index of the branch that a value had, or -1 if that is not known or the union lacks it.
func (f formerBranches) find(union *Type, path []Step, n node) int {
	if len(f) == 0 {
		return -1
	}
	former := f[joinNames(path)].findType(path, n)
	if former == nil {
		return -1
	}
	return slices.IndexFunc(union.Branches, func(branch *Type) bool { return branch.identity() == former.identity() })
}

// findType knows an item of a mixed array only by its value, and among equal ones by its index.
func (p *formerPlace) findType(path []Step, n node) *Type {
	if p == nil {
		return nil
	}
	if p.only != nil {
		return p.only
	}
	equals := p.byValue[canonicalize(n.raw)]
	if len(equals) == 0 {
		return nil
	}
	i, isInPlace := slices.BinarySearchFunc(equals, path, compareIndexes)
	switch {
	case isInPlace:
		return equals[i].Type
	case slices.ContainsFunc(equals, func(b Branch) bool { return b.Type != equals[0].Type }):
		return nil
	}
	return equals[0].Type
}

func compareIndexes(b Branch, path []Step) int {
	return slices.CompareFunc(b.Path, path, func(x, y Step) int { return x.Index - y.Index })
}
