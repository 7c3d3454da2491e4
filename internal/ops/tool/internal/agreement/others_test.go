package agreement

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	grouptool "weir/internal/ops/tool/group"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/kafka/transactions"
	"weir/internal/ops/tool/schema"
	"weir/weirtest"
)

func formatOrder(fields string) string {
	return `{"type":"record","name":"Order","fields":[` + fields + `]}`
}

// register adds a schema to a subject whose first version has no fields.
func (r row) register(text string) row {
	r.path, r.form = "/schemas/register", []string{"subject", "t-value", "schema", text}
	r.compare = func(t *testing.T) {
		s := startScene(t, weirtest.Registry(), weirtest.Topic("t", 1))
		registry, err := sr.NewClient(sr.URLs(s.nodes.RegistryURL()))
		s.Check(err)
		_, err = registry.RegisterSchema(t.Context(), "t-value", sr.Schema{Schema: formatOrder("")}, -1, -1)
		s.Check(err)
		file := schema.File{Path: filepath.Join(t.TempDir(), "order.avsc")}
		s.Check(os.WriteFile(file.Path, []byte(text), 0o600))
		r.command = func(ctx context.Context, session *short.Session) error {
			return schema.Session{Session: session, Registry: registry}.Register(ctx, "t-value", file)
		}
		r.check(s)
	}
	return r
}

// openTransaction writes three old records to t, and leaves their transaction open.
func (s *scene) openTransaction() {
	producer := s.NewClient(kgo.TransactionalID("checkout"))
	s.Check(client.Library(producer).BeginTransaction())
	for range 3 {
		record := &kgo.Record{Topic: "t", Timestamp: time.Now().Add(-time.Minute)}
		s.Check(producer.ProduceSync(s.t.Context(), record).FirstErr())
	}
}

// abort runs weir transactions beside an open transaction.
func (r row) abort(path string, form []string, args ...string) row {
	r.path, r.form, r.isKafkaTool = path, form, true
	r.compare = func(t *testing.T) {
		s := startScene(t, weirtest.Topic("t", 1))
		s.openTransaction()
		r.command = func(ctx context.Context, session *short.Session) error {
			args := append([]string{"--bootstrap-server", s.nodes.Bootstrap()}, args...)
			return cli.Exit(cli.Main(ctx, session.Env, transactions.Command(), args))
		}
		r.check(s)
	}
	return r
}

func listOtherRows() []row {
	return []row{
		row{name: "compatible", want: proceeds}.register(formatOrder(`{"name":"n","type":"int","default":0}`)),
		row{name: "incompatible", want: refuses, says: []string{"default"}}.
			register(formatOrder(`{"name":"n","type":"int"}`)),
		row{name: "invalid", want: refuses, says: []string{"whole"}}.
			register(formatOrder(`{"name":"n","type":"whole"}`)),

		row{name: "open", want: asks}.abort("/transactions/abort", []string{"id", "checkout"},
			"forceTerminateTransaction", "--transactionalId", "checkout"),
		row{name: "another offset", want: refuses, says: []string{"offset 2"}}.
			abort("/transactions/abort-hanging", []string{"topic", "t", "partition", "0", "offset", "2"},
				"abort", "--topic", "t", "--partition", "0", "--start-offset", "2"),
		row{name: "no partition", want: refuses}.
			abort("/transactions/abort-hanging", []string{"topic", "t", "partition", "7", "offset", "0"},
				"abort", "--topic", "t", "--partition", "7", "--start-offset", "0"),
	}
}

func TestBlockedGroupPointsToItsTransaction(t *testing.T) {
	t.Parallel()
	s := startScene(t, weirtest.Topic("t", 1))
	s.writeTo(s.Client, 0, 2)
	s.openTransaction()
	const waits = "reached an open transaction in t:0"
	for id, offset := range map[string]int64{"behind": 1, "blocked": 2, "uncommitted": 3} {
		s.commit(id, group.Offsets{{Topic: "t"}: offset})
	}
	for _, id := range []string{"behind", "blocked", "uncommitted"} {
		page := s.console.Get("/groups/group?id=" + id)
		printed, _ := s.run(func(ctx context.Context, session *short.Session) error {
			return grouptool.Options{}.Describe(ctx, session, []string{id})
		})
		for _, text := range []string{page, printed.text} {
			if strings.Contains(text, waits) != (id == "blocked") {
				t.Errorf("group %s: %s", id, text)
			}
		}
	}
	s.console.Expect(s.console.Get("/groups/group?id=blocked"), `href="/transactions?q=t"`)
	s.console.Expect(s.console.Get("/transactions/open?q=t-0"), "checkout")
	s.console.ExpectNone(s.console.Get("/transactions/open?q=t-1"), "checkout")
}
