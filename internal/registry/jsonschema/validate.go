package jsonschema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"golang.org/x/text/message"

	"weir/internal/registry/schema"
)

// budget counts the steps that remain. Once it is negative, the results of the work are void.
type budget int

// stepsPerByte lets the budget of a validation grow with the record.
const stepsPerByte = 16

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

var (
	errTooManySteps = fmt.Errorf("%w: it takes too many steps", schema.ErrLimit)
	errDynamic      = errors.New("$dynamicRef and $recursiveRef are not supported")
)

// chargeValidation pays in advance for every subschema that validating v can visit, because the library cannot be
// interrupted. If it returns nil, the library's verdict is affordable and reliable.
func (b *budget) chargeValidation(n *node, v any, depth int) error {
	if n == nil || n.derived {
		return nil
	}
	cost := 4 + depth/4
	if *b >= 0 && (n.values != nil || n.unique) {
		cost += len(canonical(v)) / 2
	}
	for _, d := range n.dependencies {
		cost += nameCost(d.name) + nameCost(d.required...)
	}
	if !b.spend(cost + nameCost(n.Required...)) {
		return errTooManySteps
	}
	if n.isDynamic() {
		return errDynamic
	}
	for _, next := range n.inPlace() {
		if err := b.chargeValidation(next, v, depth+1); err != nil {
			return err
		}
	}
	if err := b.chargeContent(n, v, depth+1); err != nil {
		return err
	}
	if *b < 0 {
		return errTooManySteps
	}
	return nil
}

func (b *budget) chargeContent(n *node, v any, depth int) (err error) {
	visit := func(member any, nodes ...*node) {
		for _, next := range nodes {
			if err == nil {
				err = b.chargeValidation(next, member, depth)
			}
		}
	}
	switch v := v.(type) {
	case json.Number:
		b.spend(digits(v) / 4)
	case string:
		b.spend(len(v) / 32)
		if p, ok := n.Pattern.(*pattern); ok {
			if p.compiled == nil {
				return fmt.Errorf("the syntax of the pattern %q is not supported", clip(p.text))
			}
			b.spend(p.cost(v))
		}
	case []any:
		b.spend(len(v))
		for i, item := range v {
			visit(item, n.item(i), n.contains, n.unevaluatedItems)
		}
	case map[string]any:
		for name, member := range v {
			certain, possible := b.matchProperty(n, name)
			if len(possible) > 0 {
				return errors.New("the syntax of a pattern in patternProperties is not supported")
			}
			if len(certain) == 0 {
				visit(member, n.unevaluated)
			}
			visit(member, certain...)
			visit(name, n.names)
		}
	}
	return err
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

// valueCheck validates enum, const and uniqueItems in time that is linear in the value, which the library does not.
type valueCheck struct{ node *node }

// Validate implements lib.SchemaExt.
func (c valueCheck) Validate(ctx *lib.ValidatorContext, v any) {
	if c.node.values != nil {
		if _, ok := c.node.values[canonical(v)]; !ok {
			ctx.AddError(c)
		}
	}
	if items, ok := v.([]any); ok && c.node.unique {
		seen := map[string]int{}
		for i, item := range items {
			key := canonical(item)
			if first, ok := seen[key]; ok {
				ctx.AddError(&kind.UniqueItems{Duplicates: [2]int{first, i}})
				return
			}
			seen[key] = i
		}
	}
}

// KeywordPath implements lib.ErrorKind.
func (valueCheck) KeywordPath() []string { return []string{"enum"} }

// LocalizedString implements lib.ErrorKind.
func (c valueCheck) LocalizedString(*message.Printer) string {
	return "value must be one of " + strings.Join(sortedKeys(c.node.values), ", ")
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
