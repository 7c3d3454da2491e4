package cutover

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func TestDroppedRecordsCanBeProducedAgain(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	main, backup := startSites(t, testnode.Options{})
	main.create("orders")
	backup.ok(dr + "--create --topics orders --source-bootstrap-server " + main.Addr)
	backup.ok(dr + "--failover --execute")
	binary := &kgo.Record{Topic: "orders", Key: []byte{}, Value: []byte{0xff, 0}, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{0xfe}}, {Key: "null"}}}
	check(t, main.client().ProduceSync(t.Context(), binary, &kgo.Record{Topic: "orders", Key: []byte("tombstone")}).FirstErr())
	check(t, main.begin("orders", "committed").EndTransaction(t.Context(), kgo.TryCommit))
	check(t, main.begin("orders", "aborted").EndTransaction(t.Context(), kgo.TryAbort))
	main.begin("orders", "open")
	reverse := dr + "--reverse --quiet-period 0s --source-bootstrap-server " + backup.Addr
	main.eventually(reverse, "orders 0 0 7 7")
	consume := func(s site) []string {
		return strings.Split(testnode.Weir(t, "", "consume", "orders", "-o", "json", "-b", s.Addr).Stdout, "\n")
	}
	want := strings.Join(consume(main)[:3], "\n") + "\n"
	main.ok(reverse + " --execute --yes")

	kept, err := filepath.Glob(filepath.Join(main.LogDirs[0], "orders-0.*-stray", "*.log"))
	check(t, err)
	dump := testnode.Weir(t, "", "dump-log", "--json", "--files", strings.Join(kept, ","))
	produced := testnode.Weir(t, dump.Stdout, "produce", "orders", "--json", "--partition", "0", "-b", backup.Addr)
	if got := strings.Join(consume(backup), "\n"); got != want || !strings.Contains(dump.Stderr, "1 of aborted transactions, and 1 of") {
		t.Errorf("got\n%swant\n%s%+v\n%+v", got, want, dump, produced)
	}
}
