package controller

import (
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// A topic whose replication factor nobody has chosen gets three replicas. In a smaller cluster it gets one on each
// broker, and grows as others join (growth.go).

// defaultFactor returns the replication factor that a topic should have if its creator names none.
func (c *Core) defaultFactor(img *image.Image) int {
	if c.o.DefaultReplicationFactor > 0 {
		return int(c.o.DefaultReplicationFactor)
	}
	_, most := rulesOf(img).Bounds(policy.Replicas)
	return int(min(config.DefaultReplicas, most))
}

// chooseFactor returns the replication factor with which such a topic starts.
func (c *Core) chooseFactor(img *image.Image) int {
	factor := c.defaultFactor(img)
	if c.o.DefaultReplicationFactor > 0 {
		return factor
	}
	for factor > 1 && len(c.candidates(img, factor)) < factor {
		factor--
	}
	return max(factor, 1)
}
