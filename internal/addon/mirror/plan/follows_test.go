package plan

import (
	"testing"

	"weir/internal/node/metadata/mirror"
)

func TestClientsCannotChangeWhatIsCopied(t *testing.T) {
	for _, r := range configRules {
		if !mirror.FollowsSource(r.key) {
			t.Errorf("the controller lets clients change %s", r.key)
		}
	}
}
