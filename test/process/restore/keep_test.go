package restore

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

func TestObjectsStayUntilDeletionsAreAllowed(t *testing.T) {
	t.Parallel()
	const allow = "weir cluster set weir.remote.storage.keep.objects=false"
	dir := testnode.TempDir(t)
	o := testnode.Options{Props: withStore(map[string]string{storeKey: "file://" + dir})}
	fill(t, o.Props)
	check(t, os.RemoveAll(dir+"/weir-clusters")) // Apache Kafka writes no leases
	n := testnode.New(t, o)
	restore(t, n, 0, allow, "--execute", "--force")
	n.Start(t)
	readAll(t, n)
	var all kadm.Offsets
	all.AddOffset("t", 0, -1, -1)
	deleted, err := n.Admin(t).DeleteRecords(t.Context(), all)
	check(t, err, deleted.Error())
	testnode.Until(t, testnode.Patience, "the doctor's advice", func() error {
		if out := testnode.Weir(t, "", "doctor", "-b", n.Addr); !strings.Contains(out.Stdout, "keep.objects=false") {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	hasDeleted := func() bool { return strings.Contains(n.LogText(t), "deleted remote segments") }
	if hasDeleted() {
		t.Fatal("segments were deleted")
	}
	command := append(strings.Fields(allow)[1:], "-b", n.Addr)
	if out := testnode.Weir(t, "", command...); out.Code != 1 || !strings.Contains(out.Stderr, "may still need") {
		t.Fatalf("without consent: %+v", out)
	}
	if out := testnode.Weir(t, "", append(command, "--yes")...); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	testnode.Until(t, testnode.Patience, "the deletion", func() error {
		if !hasDeleted() {
			return errors.New("not logged")
		}
		return nil
	})
	if out := testnode.Weir(t, "", "doctor", "-b", n.Addr); strings.Contains(out.Stdout, "keep.objects") {
		t.Errorf("the advice outlasts its cause: %+v", out)
	}
}
