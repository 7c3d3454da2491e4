package dumplog

import (
	"path/filepath"

	"weir/internal/ops/cli"
)

// findings are what does not fit together, by file in the order in which they were read.
type findings struct {
	index, times, order, lost, gaps []finding
}

type finding struct {
	file string
	a, b int64
}

// gap notes that record b follows a.
func (f *findings) gap(file string, a, b int64) { f.gaps = append(f.gaps, finding{file, a, b}) }

func (f *findings) hasBadIndex() bool { return len(f.index)+len(f.times)+len(f.order)+len(f.lost) > 0 }

func (f *findings) print(e *cli.Env) {
	report(e, f.index, "Mismatches in :%s", "  Index offset: %d, log offset: %d")
	report(e, f.times, "Found timestamp mismatch in :%s", "  Index timestamp: %d, log timestamp: %d")
	report(e, f.order, "Found out of order timestamp in :%s", "  Index timestamp: %d, Previously indexed timestamp: %d")
	report(e, f.lost, "The following indexed offsets are not found in :%s", "Indexed offset: %d, found log offset: %d")
	report(e, f.gaps, "Non-consecutive offsets in %s", "  %d is followed by %d")
}

func report(e *cli.Env, list []finding, title, line string) {
	for i, f := range list {
		if i == 0 || list[i-1].file != f.file {
			e.Errorf(title, absolute(f.file))
		}
		e.Errorf(line, f.a, f.b)
	}
}

// absolute is the path from the root, as far as it can be known.
func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}
