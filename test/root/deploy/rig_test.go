package deploy

import (
	"fmt"
	"testing"

	"weir/test/harness/guest"
)

// rig is a guest, and the script in testdata that has its cases.
type rig struct {
	*guest.Machine
	script string
}

func newRig(t *testing.T, f files, script string) rig {
	t.Helper()
	return rig{Machine: guest.New(t, f.dir), script: script}
}

// call runs a function of the script, and logs its output. It boots the machine if that is off.
func (r rig) call(t *testing.T, function string) {
	t.Helper()
	r.Boot(t)
	out := r.Run(t, fmt.Sprintf(". /srv/common.sh; . /srv/%s; %s", r.script, function))
	if out != "" {
		t.Log(out)
	}
}

// runCases runs each function as a subtest, after the script has removed what earlier ones left.
func (r rig) runCases(t *testing.T, functions ...string) {
	t.Helper()
	for _, function := range functions {
		t.Run(function, func(t *testing.T) { r.call(t, "start_over; "+function) })
	}
}
