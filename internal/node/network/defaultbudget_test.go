package network

import (
	"runtime/debug"
	"testing"

	"weir/internal/common/base/platform"
)

func TestDefaultBudgetFitsTheMemoryWhateverGOMEMLIMIT(t *testing.T) {
	total := platform.Memory()
	t.Setenv("GOMEMLIMIT", "1024TiB")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 50))
	if got := DefaultBudget(); got != total/4 {
		t.Errorf("a budget of %d bytes with %d bytes of memory", got, total)
	}
}
