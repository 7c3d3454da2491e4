package limit

import (
	"runtime/debug"

	"weir/internal/base/platform"
)

// assumedMemory stands in where the system does not tell.
const assumedMemory = 1 << 30

// Memory returns the bytes from which default limits are derived: those of the machine or container, but at most twice GOMEMLIMIT.
func Memory() int64 {
	total, ok := platform.Memory()
	if !ok {
		total = assumedMemory
	}
	return 2 * min(total/2, debug.SetMemoryLimit(-1))
}
