package clients

import (
	"context"
	"os/exec"
	"testing"

	"weir/test/harness/testnode"
)

// On Apache Kafka the consumer ends with a fatal INVALID_REQUEST.
func TestConfluentSubscribesAfterLeavingInARevocation(t *testing.T) {
	together(t)
	bin, n := python(t, confluentKafka), start(t)
	topic(t, n, "kept", 1, nil)
	topic(t, n, "revoked", 1, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 2*testnode.Patience)
	defer cancel()
	if out, err := exec.CommandContext(ctx, bin, "testdata/resubscribe.py", n.Addr).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
