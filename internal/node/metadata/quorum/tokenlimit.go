package quorum

import (
	"cmp"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// The default of the limit on delegation tokens. Every node holds all tokens, so a large controller must not allow too many.
const (
	tokenMemoryDivisor   = 256
	maxDefaultTokenBytes = 32 << 20
)

// TokenLimit is the limit on delegation tokens. The active controller enforces it, and every node shows its use.
type TokenLimit struct{ *limit.Limit }

// NewTokenLimit registers the limit on a node with that much memory.
func NewTokenLimit(set *limit.Set, s *config.Static, memory int64) TokenLimit {
	return TokenLimit{set.Register(limit.Spec{
		Name: "delegation_token_bytes", Max: cmp.Or(s.Long("weir.delegation.tokens.max.bytes"), min(memory/tokenMemoryDivisor, maxDefaultTokenBytes)),
		Setting: "weir.delegation.tokens.max.bytes or delegation.token.expiry.time.ms",
		Effect:  "those who hold many delegation tokens get no more",
	})}
}

// Apply takes the use from each new image.
func (l TokenLimit) Apply(img *image.Image, _ *image.Delta) { l.SetUsed(img.DelegationTokenBytes()) }
