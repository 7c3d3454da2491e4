package capture

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"weir/internal/common/config"
)

const (
	unusedName = "any-other-topic"
	// topicRunes are all that a topic's name may hold.
	topicRunes = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_."
	// maxStates limits one search. Only an exclusion can need exponentially many.
	maxStates = 20_000
)

var errIntricate = errors.New("the patterns that select and exclude topics are too intricate")

// chooseProbes returns names to ask for, each with the pattern that it stands for. literals and prefixes are the topic
// patterns of the ACLs. ACLs treat all names alike that have no literal ACL and the same longest prefix, so one
// selected name shows whether any of its kind is hidden.
func chooseProbes(o Options, literals, prefixes []string) (map[string]string, error) {
	s, err := newNameSearch(o, literals, prefixes)
	if err != nil {
		return nil, err
	}
	probes := map[string]string{unusedName: "*"}
	for _, name := range literals {
		if s.isSelected(name) {
			probes[name] = name
		}
	}
	for _, prefix := range prefixes {
		probes[prefix+unusedName] = prefix + "*"
	}
	for _, beginning := range append([]string{""}, s.prefixes...) {
		name, err := s.find(beginning)
		if err != nil {
			return nil, err
		}
		if name != "" {
			probes[name] = beginning + "*"
		}
	}
	return probes, nil
}

// nameSearch finds names that a run selects, by running its patterns on all names at once.
type nameSearch struct {
	Options
	topics, exclude *syntax.Prog
	// Both are sorted. avoided has the names that stand only for themselves.
	avoided, prefixes []string
}

// cursor is the beginning of a name, with the instructions at which the patterns continue. It follows only one way
// through the selecting pattern.
type cursor struct {
	name    string
	topics  uint32
	exclude []uint32
}

func newNameSearch(o Options, avoided, prefixes []string) (*nameSearch, error) {
	topics, topicsErr := compileProgram(o.Topics, ".*")
	exclude, excludeErr := compileProgram(o.Exclude, "")
	sorted := func(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
	s := &nameSearch{o, topics, exclude, sorted(append([]string{".", ".."}, avoided...)), sorted(prefixes)}
	return s, errors.Join(topicsErr, excludeErr)
}

func compileProgram(re *regexp.Regexp, text string) (*syntax.Prog, error) {
	if re != nil {
		text = re.String()
	}
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	return syntax.Compile(parsed.Simplify())
}

func (s *nameSearch) isSelected(name string) bool {
	return s.selects(name) && config.InvalidTopicName(name) == ""
}

// find returns a shortest selected name that has the prefix and no longer one of an ACL, or "" if there is none.
func (s *nameSearch) find(prefix string) (string, error) {
	queue, seen, states := s.begin(prefix), map[string]bool{}, 0
	for ; len(queue) > 0; queue = queue[1:] {
		c := queue[0]
		_, isOtherKind := slices.BinarySearch(s.prefixes, c.name)
		if isOtherKind && c.name != prefix {
			continue
		}
		if _, isAvoided := slices.BinarySearch(s.avoided, c.name); !isAvoided && s.isSelected(c.name) {
			return c.name, nil
		}
		key := c.describeState()
		if anyBeginsWith(s.avoided, c.name) || anyBeginsWith(s.prefixes, c.name) {
			key += c.name // its continuations differ from those of other names
		} else if !seen[key] {
			states++
		}
		if states > maxStates {
			return "", errIntricate
		}
		if seen[key] {
			continue
		}
		seen[key] = true
		for _, r := range topicRunes {
			queue = append(queue, s.advance(c, r)...)
		}
	}
	return "", nil
}

func (s *nameSearch) begin(prefix string) []cursor {
	cursors := []cursor{{topics: uint32(s.topics.Start), exclude: []uint32{uint32(s.exclude.Start)}}}
	for _, r := range prefix {
		var next []cursor
		for _, c := range cursors {
			next = append(next, s.advance(c, r)...)
		}
		slices.SortFunc(next, func(a, b cursor) int { return cmp.Compare(a.topics, b.topics) })
		cursors = slices.CompactFunc(next, func(a, b cursor) bool { return a.topics == b.topics })
	}
	return cursors
}

func (s *nameSearch) advance(c cursor, r rune) (next []cursor) {
	for _, pc := range step(s.topics, []uint32{c.topics}, c.lastRune(), r) {
		next = append(next, cursor{c.name + string(r), pc, step(s.exclude, c.exclude, c.lastRune(), r)})
	}
	return next
}

func (c cursor) lastRune() rune {
	if c.name == "" {
		return -1
	}
	return rune(c.name[len(c.name)-1])
}

// describeState is equal for cursors whose continuations the patterns treat alike.
func (c cursor) describeState() string {
	return fmt.Sprint(c.topics, c.exclude, syntax.EmptyOpContext(c.lastRune(), -1), " ")
}

// step returns the instructions that a program reaches from the given ones by reading r after previous.
func step(p *syntax.Prog, from []uint32, previous, r rune) (reached []uint32) {
	holds := syntax.EmptyOpContext(previous, r)
	open := slices.Clone(from)
	follow := func(pc uint32) {
		if !slices.Contains(open, pc) {
			open = append(open, pc)
		}
	}
	for i := 0; i < len(open); i++ {
		switch inst := &p.Inst[open[i]]; inst.Op {
		case syntax.InstAlt, syntax.InstAltMatch:
			follow(inst.Out)
			follow(inst.Arg)
		case syntax.InstCapture, syntax.InstNop:
			follow(inst.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(inst.Arg)&^holds == 0 {
				follow(inst.Out)
			}
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if inst.MatchRune(r) {
				reached = append(reached, inst.Out)
			}
		}
	}
	slices.Sort(reached)
	return slices.Compact(reached)
}

func anyBeginsWith(sorted []string, prefix string) bool {
	i, _ := slices.BinarySearch(sorted, prefix)
	return i < len(sorted) && strings.HasPrefix(sorted[i], prefix)
}
