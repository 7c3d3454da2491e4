// Package family finds the names that a program has generated from one template, such as reply-3f9c0a1e and
// reply-77b2d4c8.
package family

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"weir/internal/common/base/escape"
)

// The sizes from which a family is a crowd. People number their tenants or shards too, so short numbers need more.
const (
	MinRandom   = 1000
	minNumbered = 10_000
	randomBytes = 8 // the least length of a part that is taken for random, or for a time
)

// Family is a set of names that differ only in their numbers and random parts.
type Family struct {
	Shape string   // the names with * for those parts
	Names []string // in their given order

	random int // how many names have a long variable part
}

// Split returns the families of the names, the largest first.
func Split(names []string) []*Family {
	byShape := map[string]*Family{}
	var all []*Family
	var shape []byte
	for _, name := range names {
		var isRandom bool
		shape, isRandom = appendShape(shape[:0], name)
		f := byShape[string(shape)]
		if f == nil {
			f = &Family{Shape: string(shape)}
			byShape[f.Shape] = f
			all = append(all, f)
		}
		f.Names = append(f.Names, name)
		if isRandom {
			f.random++
		}
	}
	slices.SortStableFunc(all, func(a, b *Family) int { return cmp.Compare(len(b.Names), len(a.Names)) })
	return all
}

// FindCrowds returns the families that are too large to have been named by people, the largest first.
func FindCrowds(names []string) []*Family {
	if len(names) < MinRandom {
		return nil
	}
	return slices.DeleteFunc(Split(names), func(f *Family) bool {
		return f.random < MinRandom && len(f.Names) < minNumbered
	})
}

// String returns the shape, safe for display.
func (f *Family) String() string { return escape.Name(f.Shape) }

// Fits reports whether a name has the family's shape.
func (f *Family) Fits(name string) bool {
	shape, _ := appendShape(nil, name)
	return string(shape) == f.Shape
}

// Sample returns at most n names, spread evenly.
func (f *Family) Sample(n int) []string {
	sample := make([]string, min(n, len(f.Names)))
	for i := range sample {
		sample[i] = f.Names[i*len(f.Names)/len(sample)]
	}
	return sample
}

// Pattern returns a regular expression that matches all the names and few others. It keeps to the characters and
// lengths that occur, because the shape of a bare UUID would match every name.
func (f *Family) Pattern() string {
	first, last := strings.IndexByte(f.Shape, '*'), strings.LastIndexByte(f.Shape, '*')
	if first < 0 {
		return regexp.QuoteMeta(f.Shape)
	}
	prefix, suffix := f.Shape[:first], f.Shape[last+1:]
	seen := map[rune]bool{}
	least, most := len(f.Names[0]), 0
	for _, name := range f.Names {
		middle := name[len(prefix) : len(name)-len(suffix)]
		for _, r := range middle {
			seen[r] = true
		}
		n := utf8.RuneCountInString(middle)
		least, most = min(least, n), max(most, n)
	}
	length := fmt.Sprintf("{%d,%d}", least, most)
	if least == most {
		length = fmt.Sprintf("{%d}", most)
	}
	return regexp.QuoteMeta(prefix) + formatClass(seen) + length + regexp.QuoteMeta(suffix)
}

func formatClass(seen map[rune]bool) string {
	var parts []string
	for r := range seen {
		switch {
		case r >= '0' && r <= '9':
			parts = append(parts, "0-9")
		case r >= 'a' && r <= 'f':
			parts = append(parts, "a-f")
		case r >= 'g' && r <= 'z':
			parts = append(parts, "g-z")
		case r >= 'A' && r <= 'Z':
			parts = append(parts, "A-Z")
		case r == '-':
			parts = append(parts, `\-`)
		default:
			parts = append(parts, regexp.QuoteMeta(string(r)))
		}
	}
	slices.Sort(parts)
	return "[" + strings.Replace(strings.Join(slices.Compact(parts), ""), "a-fg-z", "a-z", 1) + "]"
}

// appendShape replaces each run of variable words by one *, and reports whether a word is long enough to be random.
func appendShape(shape []byte, name string) (_ []byte, isRandom bool) {
	runEnd := -1 // the length of shape after the last *, until a fixed word follows
	for name != "" {
		n := 0
		for n < len(name) && isAlphanumeric(name[n]) {
			n++
		}
		if n == 0 {
			shape, name = append(shape, name[0]), name[1:]
			continue
		}
		fixed := countFixed(name[:n])
		if fixed == 0 && runEnd >= 0 {
			shape = shape[:runEnd]
		} else if fixed < n {
			shape = append(append(shape, name[:fixed]...), '*')
			runEnd = len(shape)
		} else {
			shape, runEnd = append(shape, name[:n]...), -1
		}
		isRandom = isRandom || n-fixed >= randomBytes
		name = name[n:]
	}
	return shape, isRandom
}

// countFixed returns how many leading bytes of a word belong to the template: all of "orders" and "v2", those before
// the number of "worker17", and none of "3f9c".
func countFixed(word string) int {
	const shortest = 4 // a group of a UUID
	letters := strings.IndexAny(word, "0123456789")
	switch {
	case letters == 0 && isNumber(word), len(word) >= shortest && isHex(word):
		return 0
	case letters < 0, len(word) < shortest:
		return len(word)
	case letters >= shortest && isNumber(word[letters:]):
		return letters
	}
	return 0
}

func isNumber(word string) bool { return strings.TrimLeft(word, "0123456789") == "" }

func isHex(word string) bool { return strings.TrimLeft(word, "0123456789abcdefABCDEF") == "" }

func isAlphanumeric(b byte) bool {
	return b >= '0' && b <= '9' || b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z'
}
