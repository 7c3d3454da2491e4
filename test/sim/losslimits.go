package sim

import "slices"

// Two limits of docs/reference/known-limits.md. A run ends when it has met one and a promise is broken.
var (
	commitAhead  = allowance{name: "an offset is dated after the loss that followed it", perSeed: 0.0002}
	commitBehind = allowance{name: "an offset is dated before the loss that preceded it", perSeed: 0.0002}
)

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

// isDatedBehind reports whether a wrong clock has made the commit of an offset look older than a loss that preceded it.
// That takes a coordinator that has not heard of the loss yet, because it would otherwise date the commit after it.
func (o *offsets) isDatedBehind(k offsetKey, offset int64) bool {
	for _, stored := range o.w.check.meta.image.Losses(o.input(k).id) {
		behind := func(c *offsetCommit) bool {
			isUnaware := c.knownLoss < stored.Epoch && stored.Epoch <= c.epoch
			return c.offset >= offset && isUnaware && c.wallMs <= stored.TimeMs
		}
		if o.w.count.ClockSteps > 0 && slices.ContainsFunc(o.commits[k], behind) {
			return true
		}
	}
	return false
}
