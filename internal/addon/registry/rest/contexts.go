package rest

import (
	"cmp"
	"strings"

	"weir/internal/addon/registry"
)

func listContexts(c *call) (any, error) {
	var names []string
	for _, context := range c.state.Contexts() {
		if name := cmp.Or(context, "."); strings.HasPrefix(name, c.query.Get("contextPrefix")) && c.maySee(context) {
			names = append(names, name)
		}
	}
	return paginate(c, names), nil
}

// maySee reports whether the caller administers a context, or may list one of its subjects.
func (c *call) maySee(context string) bool {
	scope := registry.Subject{Context: context}
	if context == "" || c.access(registry.AlterConfig, scope) {
		return true
	}
	for v := range c.state.WithPrefix(scope) {
		if c.access(registry.Describe, v.Subject) {
			return true
		}
	}
	return false
}

func deleteContext(c *call) (response any, err error) {
	c.records, err = c.state.DeleteContext(c.subject.Context)
	return noContent{}, err
}
