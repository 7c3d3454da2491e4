package sim

import "slices"

// A limit of docs/internals/guarantees.md. A run ends when it has met it and a promise is broken.
var commitAhead = allowance{name: "an offset is dated after the loss that followed it", perSeed: 0.0002}

// isDatedAhead reports whether a wrong clock has made the commit of an offset look newer than a loss that followed it.
func (o *offsets) isDatedAhead(k offsetKey, offset int64) bool {
	t := o.input(k)
	for _, stored := range o.w.check.meta.image.Losses(t.id) {
		ahead := func(c *offsetCommit) bool {
			return c.offset >= offset && c.epoch < stored.Epoch && c.wallMs > stored.TimeMs
		}
		if o.w.count.ClockSteps > 0 && slices.ContainsFunc(o.commits[k], ahead) {
			return true
		}
	}
	return false
}
