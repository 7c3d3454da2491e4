package rest

import (
	"weir/internal/addon/registry"
	"weir/internal/common/config"
)

// checkVerifiable refuses a change after which a topic that checks all bytes accepts a version whose records it cannot
// check. That is a new version, or one that an alias brings.
func (c *call) checkVerifiable(after *registry.State) error {
	before := c.state.ResolveAlias(c.subject)
	versions, _ := after.Versions(after.ResolveAlias(c.subject), false) // it fails only if there are none
	for _, v := range versions {
		if c.state.LiveVersionWithID(before, v.ID) != nil {
			continue
		}
		parsed, err := after.Parse(v, c.formats)
		err = v.CheckVerifiable(parsed, err)
		if err != nil {
			const format = "Invalid schema: a topic with %s=full requires the schemas of subject '%s', " +
				"and could not check this one, because %v"
			return registry.Errorf(registry.InvalidSchema, format, config.KeyValidationLevel, c.subject, err)
		}
	}
	return nil
}
