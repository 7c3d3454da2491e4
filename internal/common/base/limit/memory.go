package limit

import (
	"runtime/debug"

	"weir/internal/common/base/platform"
)

// Memory returns the bytes from which default limits are derived: those of the machine or container, but at most twice GOMEMLIMIT.
func Memory() int64 { return 2 * min(platform.Memory()/2, debug.SetMemoryLimit(-1)) }

// Heap returns the part of Memory that the heap may take.
func Heap() int64 { return min(platform.Heap(), Memory()/4*3) }
