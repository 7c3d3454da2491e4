package schema

import (
	"errors"
	"fmt"
	"strings"
)

// FieldError is an error with the path of the field that caused it.
type FieldError struct {
	path  string
	cause error
}

func (e *FieldError) Error() string { return fmt.Sprintf("field %q: %v", e.path, e.cause) }
func (e *FieldError) Unwrap() error { return e.cause }

// InField puts a field's name, or an index in brackets, before the path of an error.
func InField(field string, err error) error {
	if inner, ok := errors.AsType[*FieldError](err); ok {
		return &FieldError{JoinPath(field, inner.path), inner.cause}
	}
	return &FieldError{JoinPath(field, ""), err}
}

// JoinPath keeps only the end of a long path.
func JoinPath(outer, inner string) string {
	const maxPathBytes = 300
	if outer != "" && inner != "" && inner[0] != '[' {
		outer += "."
	}
	path := outer + inner
	if len(path) > maxPathBytes {
		return "..." + strings.ToValidUTF8(path[len(path)-maxPathBytes:], "")
	}
	return path
}
