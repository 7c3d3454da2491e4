package checker

import (
	"context"
	"errors"
	"fmt"

	"weir/internal/addon/registry/require"
	"weir/internal/common/config"
)

// ErrUnverifiable is wrapped by the refusal of a rule that would let invalid records pass.
var ErrUnverifiable = errors.New("cannot be checked in full")

// CheckVerifiable returns an error unless the bytes of every version that a rule accepts can be checked.
func (c *Checker) CheckVerifiable(ctx context.Context, rule require.Rule) error {
	c.markNeeded()
	state, err := c.Confirm(ctx)
	if err != nil {
		return fmt.Errorf("the schemas of topic %s cannot be read now: %w", rule.Topic, err)
	}
	for v := range rule.ListAccepted(state, c.load) {
		err := c.load(state, v).CheckVerifiable()
		if err != nil {
			return fmt.Errorf("version %d of subject %s %w, because %w; delete that version, or use %s=id",
				v.Number, v.Subject, ErrUnverifiable, err, config.KeyValidationLevel)
		}
	}
	return nil
}
