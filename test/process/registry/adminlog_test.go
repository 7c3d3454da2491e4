package registry

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

func TestOnlyChangesAreLogged(t *testing.T) {
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{}))
	wantID(t, n, "a", 1)
	wantID(t, n, "a", 1)
	_, err := n.Registry(t).DeleteSubject(t.Context(), "a", sr.HardDelete)
	wantError(t, err, 40405, "")
	_, err = n.Registry(t).DeleteSubject(t.Context(), "a", sr.SoftDelete)
	must(t, err)
	n.Stop(t)
	if log := n.LogText(t); strings.Count(log, "action=alter_schemas") != 2 || !strings.Contains(log, `request="DELETE /subjects/a" principal=User:ANONYMOUS`) {
		t.Error(log)
	}
}
