package checker

import (
	"context"
	"fmt"

	"weir/internal/common/config"
	"weir/internal/node/api/recordcheck"
)

// CheckVerifiable returns an error unless the bytes of every version that a topic accepts can be checked.
func (c *Checker) CheckVerifiable(ctx context.Context, topic string, r config.Requirement) error {
	rule := NewRule(topic, r)
	c.markNeeded()
	state, err := c.confirm(ctx)
	if err != nil {
		return fmt.Errorf("the schemas of topic %s cannot be read now: %w", rule.Topic, err)
	}
	for v := range rule.ListAccepted(state, c.load) {
		err := c.load(state, v).CheckVerifiable()
		if err != nil {
			return fmt.Errorf("version %d of subject %s %w, because %w; delete that version, or use %s=id",
				v.Number, v.Subject, recordcheck.ErrUnverifiable, err, config.KeyValidationLevel)
		}
	}
	return nil
}
