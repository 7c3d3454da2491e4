package clients

import (
	"context"
	"os/exec"
	"testing"

	"weir/test/harness/testnode"
)

func TestConfluentReadsARecreatedTopicFromItsStart(t *testing.T) {
	together(t)
	bin, n := python(t, confluentKafka), start(t)
	for _, protocol := range []string{"classic", "consumer"} {
		ctx, cancel := context.WithTimeout(t.Context(), 2*testnode.Patience)
		out, err := exec.CommandContext(ctx, bin, "testdata/recreated.py", n.Addr, protocol).CombinedOutput()
		cancel()
		if err != nil {
			t.Errorf("%s: %v\n%s", protocol, err, out)
		}
	}
}
