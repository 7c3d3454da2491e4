package registry

import (
	"errors"
	"fmt"

	"weir/internal/addon/registry/schema"
)

var errDisguised = errors.New("one of its rules transforms the records")

// CheckVerifiable returns an error unless a topic can decide for the records of a version whether their bytes are
// valid. It takes the result of parsing the version.
func (d Definition) CheckVerifiable(parsed schema.Schema, parseErr error) error {
	if parseErr != nil {
		return fmt.Errorf("it does not parse: %w", parseErr)
	}
	if d.DisguisesPayload() {
		return errDisguised
	}
	if partial, ok := parsed.(schema.PartialValidator); ok {
		return partial.CheckDecidable()
	}
	return nil
}
