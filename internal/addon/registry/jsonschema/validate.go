package jsonschema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"weir/internal/addon/registry/schema"
)

// budget counts the steps that remain. Once it is negative, the results of the work are void.
type budget int

// A step takes roughly 20 ns.
const (
	spareSteps      = 16_384
	minStepsPerByte = 32
	maxStepsPerByte = 512
	patternWeight   = 4
)

func (b *budget) spend(steps int) bool {
	*b -= budget(steps)
	return *b >= 0
}

// nameCost returns the steps that looking up the names takes.
func nameCost(names ...string) int {
	cost := len(names)
	for _, name := range names {
		cost += len(name) / 256
	}
	return cost
}

var errTooManySteps = fmt.Errorf("%w: the value takes too many steps to validate", schema.ErrLimit)

// allowance is what a schema adds to the least steps that a validation gets.
type allowance struct {
	fixed, widestChoice int
	longestListed       int // the length of a canonical text
}

// add lets even a short record pass through the node a few times, and its patterns read a thousand bytes.
func (a *allowance) add(n *node) {
	steps := 8*(1+len(n.dependencies)) + 256*len(n.bounds)
	if p, ok := n.Pattern.(*pattern); ok {
		steps += 16 * patternWeight * p.size
	}
	for _, p := range n.patterns {
		steps += 16 * patternWeight * p.size
	}
	a.fixed = min(a.fixed+steps, schema.MaxSteps)
	a.widestChoice = max(a.widestChoice, len(n.anyOf), len(n.oneOf))
	for text := range n.values {
		a.longestListed = max(a.longestListed, len(text))
	}
}

// budgetFor lets each item of a long array try all branches of a choice.
func (a allowance) budgetFor(bytes int) budget {
	return budget(spareSteps + a.fixed + bytes*min(minStepsPerByte+2*a.widestChoice, maxStepsPerByte))
}

// Validate ignores format, which most serializers do not check.
func (p *parsed) Validate(payload schema.Payload) error {
	d, err := parseRecord(payload.Data, payload.Pacer)
	if err != nil {
		return err
	}
	return p.checkDocument(d, payload.Overtime, false)
}

// CheckDecidable implements schema.PartialValidator.
func (p *parsed) CheckDecidable() error {
	for _, f := range p.doubtful {
		if f.pattern == nil || !f.pattern.isRunnable() {
			return errors.New(describeUnchecked(f))
		}
	}
	return nil
}

// validateInput checks its user's own input.
func (p *parsed) validateInput(data []byte, clock schema.Clock) error {
	d, err := parseDocument(data)
	if err != nil {
		return err
	}
	return p.checkDocument(d, &schema.Overtime{Clock: clock}, true)
}

// checkDocument is stricter with its user's own input: it refuses what it cannot decide, and may quote names from it.
func (p *parsed) checkDocument(d document, overtime *schema.Overtime, own bool) error {
	steps := p.allowance.budgetFor(len(d.text))
	if own { // only its user waits
		steps += schema.MaxSteps
	}
	d.hashBeyond = p.allowance.longestListed + spareBytes/2
	if overtime == nil {
		overtime = new(schema.Overtime)
	}
	overtime.Earn(len(d.text))
	e := evaluator{budget: &steps, document: d, checksFormats: own}
	e.matcher = &matcher{steps: steps, overtime: overtime, pacer: d.pacer}
	switch result := e.check(p.root, 0, nil); {
	case steps < 0:
		return errTooManySteps
	case result == invalid:
		return e.explain(e.fault, own)
	case result == unsure && own:
		return errors.New("cannot validate the value: " + describeUnchecked(e.unchecked))
	case result == unsure && e.unchecked.node != nil:
		return schema.ErrUndecided
	}
	return nil
}

// evaluate checks a value of a schema. The verdict is void if the budget is spent.
func (b *budget) evaluate(n *node, v any) verdict {
	if n.derived || *b < 0 {
		return unsure
	}
	text := appendCanonical(nil, v)
	b.spend(4 + len(text)/2)
	d, err := parseDocument(text)
	if err != nil { // a limit
		return unsure
	}
	return (&evaluator{budget: b, document: d, checksFormats: true}).check(n, 0, nil)
}

// matchProperty returns the subschemas that n applies to a property, and those that depend on a pattern that cannot run.
func (b *budget) matchProperty(n *node, name string) (certain, possible []*node) {
	b.spend(nameCost(name))
	if declared, ok := n.properties[name]; ok {
		certain = append(certain, declared)
	}
	for _, p := range n.patterns {
		switch {
		case !b.spend(p.cost(name)):
			return nil, nil
		case p.compiled == nil:
			possible = append(possible, p.value)
		case p.MatchString(name):
			certain = append(certain, p.value)
		}
	}
	switch {
	case len(certain) > 0:
		return certain, possible
	case len(possible) > 0:
		return nil, append(possible, n.additional)
	}
	return appendNodes(nil, n.additional), nil
}

// shortenError reduces the library's tree of errors to the one that lies deepest in the value.
func shortenError(err error) error {
	tree, ok := errors.AsType[*lib.ValidationError](err)
	if !ok {
		return err
	}
	return errors.New(clip(strings.TrimPrefix(deepestCause(tree).Error(), "at '': ")))
}

func deepestCause(e *lib.ValidationError) *lib.ValidationError {
	switch e.ErrorKind.(type) {
	case *kind.PropertyNames, *kind.Contains, *kind.MinContains:
		e.Causes = nil // on their own they would mislead
	}
	best := e
	for i, cause := range e.Causes {
		leaf := deepestCause(cause)
		at, bestAt := leaf.InstanceLocation, best.InstanceLocation
		if i == 0 || cmp.Or(len(bestAt)-len(at), slices.Compare(at, bestAt)) < 0 {
			best = leaf
		}
	}
	return best
}
