package registry

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

func TestDoctorNamesWhatAnImportLeft(t *testing.T) {
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{}))
	must(t, n.Registry(t).SetMode(t.Context(), sr.ModeImport)[0].Err)
	_, err := n.Registry(t).RegisterSchema(t.Context(), "odd", sr.Schema{Schema: "no schema"}, 7, 3)
	must(t, err)
	testnode.Until(t, testnode.Patience, "both findings", func() error {
		out := testnode.Weir(t, "", "doctor", "--quick", "-b", n.Addr)
		text := strings.Join(strings.Fields(out.Stdout), " ")
		if !strings.Contains(text, "odd version 3") || !strings.Contains(text, "in mode IMPORT") {
			return fmt.Errorf("got %+v", out)
		}
		return nil
	})
}
