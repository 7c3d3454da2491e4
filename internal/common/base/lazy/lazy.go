// Package lazy puts off work until its first use, so that a node does not pay at its start for the tools in its binary.
package lazy

import (
	"regexp"
	"sync"
)

// Regexp returns a function that compiles a constant expression at its first call, and panics if it is invalid.
func Regexp(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}
