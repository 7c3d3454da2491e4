package transactions

import (
	"strings"
	"testing"

	"weir/internal/ops/cli"
)

func TestEpochOutOfRange(t *testing.T) {
	args := strings.Fields("--bootstrap-server 127.0.0.1:1 abort --topic t --partition 0 --producer-id 1 --coordinator-epoch 0 --producer-epoch 65536")
	if err := run(t.Context(), &cli.Env{}, args); err == nil || !strings.Contains(err.Error(), "65536") {
		t.Errorf("got %v", err)
	}
}
