package rebalance

import (
	"maps"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/common/security/sasl"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
)

// checkOAuthKeys refuses moves that give a replica or a leadership to a broker that cannot verify tokens, unless no
// live broker can. The controller would let the run wait.
func checkOAuthKeys(moves []balance.Move, live []int32, statuses map[int32]sasl.OAuthStatus) error {
	causes := map[int32]string{}
	for id, status := range statuses {
		for _, l := range status.Listeners {
			if l.MissingKeys != "" {
				causes[id] = l.MissingKeys
			}
		}
	}
	if len(causes) == len(live) {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(causes)) {
		if slices.ContainsFunc(moves, func(m balance.Move) bool { return m.Favours(id) }) {
			return admin.Refusef("broker %d cannot verify OAuth tokens: let it reach the identity provider first (%s)",
				id, escape.Text(causes[id]))
		}
	}
	return nil
}
