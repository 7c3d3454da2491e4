package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

func TestUntilUndoesDeletionsAndSettings(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	newNode := func(clusterID string) *testnode.Node {
		n := testnode.New(t, testnode.Options{Props: liveProps(), ClusterID: clusterID})
		n.EnableRegistry(t)
		return n
	}
	register := func(n *testnode.Node, subject, schema string) {
		_, err := n.Registry(t).CreateSchema(t.Context(), subject, sr.Schema{Schema: schema})
		check(t, err)
	}
	live := newNode(testnode.ClusterID)
	live.Start(t)
	register(live, "orders-value", `"int"`)
	sh := startShell(t)
	sh.run("SERVERS=" + live.Addr)
	const backUp = `weir backup -b $SERVERS --to backup`
	sh.run(`weir topic create orders payments -p 1 -b $SERVERS; weir produce payments paid -b $SERVERS
		seq 3 | weir produce orders --encode -b $SERVERS; ` + backUp)
	sh.run(`weir produce orders 4 --encode -b $SERVERS; seq 5 6 | weir produce orders --encode -b $SERVERS`)
	mistake := time.Now().Add(time.Millisecond).Truncate(time.Millisecond)
	time.Sleep(time.Until(mistake)) // records carry the real time, in whole milliseconds
	register(live, "later-value", `"string"`)
	sh.run(`weir produce orders 7 --encode -b $SERVERS; weir topic delete payments -y -b $SERVERS
		echo '{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":4}]}' >trim.json
		weir delete-records --bootstrap-server $SERVERS --offset-json-file trim.json
		weir configs --bootstrap-server $SERVERS --alter --topic orders --add-config flush.messages=7
		weir schema delete orders-value --yes --permanent -b $SERVERS; ` + backUp)

	restore := "weir restore --from backup --execute --yes --until " + mistake.Format(time.RFC3339Nano)
	expectPast := func(orders string) {
		t.Helper()
		sh.await(`weir consume `+orders+` -b $SERVERS; weir consume payments -b $SERVERS`, "1\n2\n3\n5\n6\npaid")
		configs := sh.run(`weir configs --bootstrap-server $SERVERS --describe --topic ` + orders)
		if strings.Contains(configs, "flush.messages") {
			t.Errorf("the later setting is restored: %s", configs)
		}
	}
	output := sh.run(restore + ` -b $SERVERS --topic orders --as good 2>&1`)
	leftOut := mistake.UTC().Format(time.RFC3339Nano) + " on were left out"
	for _, want := range []string{"orders-0 (up to 1)", "orders (flush.messages)", leftOut} {
		if !strings.Contains(output, want) {
			t.Errorf("%q is not named: %s", want, output)
		}
	}
	sh.run(restore + ` -b $SERVERS --topic payments`)
	sh.run(restore + ` -b $SERVERS --topic payments`)
	expectPast("good")

	rebuilt := newNode("QOfnZcV2QUOKkeBBK4RQ4Q")
	sh.run(fmt.Sprintf("%s -c %q; SERVERS=%s", restore, rebuilt.Properties(), rebuilt.Addr))
	rebuilt.Start(t)
	expectPast("orders")
	subjects, err := rebuilt.Registry(t).Subjects(t.Context())
	check(t, err)
	_, err = rebuilt.Registry(t).SchemaByID(t.Context(), 2)
	if fmt.Sprint(subjects) != "[orders-value]" || err != nil {
		t.Errorf("the subjects are %q, and the later schema gives %v", subjects, err)
	}
}
