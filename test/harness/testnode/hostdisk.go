package testnode

import (
	"regexp"
	"strings"
)

var fullDiskTitle = regexp.MustCompile(`(?m)^(RISK|BROKEN)  the disks? .* (is|are up to) \d+ % full$`)

// IgnoreHostDisk gives a report of weir doctor the exit code that it would have without its findings of full disks.
// Nodes share their disk with the host, and only the build with faults hides how full that is.
func (o Output) IgnoreHostDisk() Output {
	others := fullDiskTitle.ReplaceAllString(o.Stdout, "")
	switch {
	case others == o.Stdout, strings.Contains(others, "\nBROKEN  "):
	case strings.Contains(others, "\nRISK  "):
		o.Code = 1
	default:
		o.Code = 0
	}
	return o
}
