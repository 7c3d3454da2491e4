package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// startUnderRules returns a cluster with every kind of rule, in which the applications' topics are protected.
func startUnderRules(t *testing.T, topics ...string) *trio {
	testnode.NeedsInterop(t)
	x := startTrio(t, topics...)
	for _, line := range []string{
		"topic protect --prefix word-count- --prefix connect-",
		`cluster set --yes weir.topic.rule.name.pattern=(word-count|connect)-.+ weir.topic.rule.max.partitions=25
			weir.topic.rule.min.replicas=3 weir.topic.rule.min.insync.replicas=2
			weir.topic.rule.min.retention.ms=1h weir.topic.rule.max.retention.ms=30d`,
	} {
		if out := testnode.Weir(t, "", append(strings.Fields(line), "-b", x.seeds())...); out.Code != 0 {
			t.Fatalf("%+v", out)
		}
	}
	return x
}

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestStreamsUnderRules(t *testing.T) {
	for _, protocol := range []string{"classic", "streams"} {
		t.Run(protocol, func(t *testing.T) {
			x := startUnderRules(t, "lines", "counts")
			out := x.shelf("counts")
			cmd := clientlib.JavaProgram(t, javaLibrary(t, "kafka-streams", javaNow), "WordCount",
				[]string{"testdata/java/WordCount.java"},
				x.seeds(), "lines", "counts", t.TempDir(), protocol, writeFile(t, "repartition.purge.interval.ms=100"))
			w := startWorker(t, cmd, func(string) {})
			producer, admin := x.c.Client(t, kgo.DefaultProduceTopic("lines")), x.c.Node(1).Admin(t)
			const repartition = "word-count-counts-repartition"
			testnode.Until(t, 2*crewPatience, "counts, and a trim of the repartition topic", func() error {
				w.alive()
				if err := producer.ProduceSync(t.Context(), kgo.StringRecord("a b c")).FirstErr(); err != nil {
					return err
				}
				starts, err := admin.ListStartOffsets(t.Context(), repartition)
				if err != nil {
					return err
				}
				for _, start := range starts[repartition] {
					if start.Offset > 0 && len(out.values(t)) > 0 {
						return nil
					}
				}
				return fmt.Errorf("the log starts are %v", starts)
			})
			w.stop(nil)
			if res, _ := admin.DeleteTopic(t.Context(), repartition); !strings.Contains(res.ErrMessage, "protected") {
				t.Errorf("deleting %s: %+v", repartition, res)
			}
		})
	}
}

func TestConnectUnderRules(t *testing.T) {
	x, sink := startUnderRules(t), writeFile(t, "")
	if _, err := x.c.Node(1).Admin(t).CreateTopic(t.Context(), 1, 3, nil, "connect-lines"); err != nil {
		t.Fatal(err)
	}
	out := testnode.Weir(t, "", "cluster", "set", "--yes", "weir.topic.rule.min.partitions=3", "-b", x.seeds())
	if out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	w, rest := x.connect(t.TempDir())
	x.connector(rest, "source", map[string]string{
		"connector.class": "FileStreamSource", "topic": "connect-lines", "file": writeFile(t, "a line\n"),
	})
	x.connector(rest, "sink", map[string]string{
		"connector.class": "FileStreamSink", "topics": "connect-lines", "file": sink,
	})
	testnode.Until(t, crewPatience, "the copied line", func() error {
		text, err := os.ReadFile(sink)
		if err == nil && !strings.HasPrefix(string(text), "a line\n") {
			return fmt.Errorf("got %q", text)
		}
		return err
	})
	w.stop(syscall.SIGTERM, 143)
}
