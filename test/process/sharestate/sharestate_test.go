package sharestate

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testnode"
)

var rewrite = flag.Bool("rewrite", false, "record Apache Kafka's responses in testdata")

const scriptFile = "testdata/requests.txt"

// start runs a node with the topics t and u of two partitions each, and a loaded share coordinator.
func start(t *testing.T, system testnode.System, props map[string]string) (*testnode.Node, *session) {
	all := map[string]string{
		"share.coordinator.state.topic.num.partitions": "1", "share.coordinator.snapshot.update.records.per.snapshot": "5",
		"share.coordinator.state.topic.replication.factor": "1", "share.coordinator.state.topic.min.isr": "1",
	}
	for key, value := range props {
		all[key] = value
	}
	n := testnode.New(t, testnode.Options{System: system, Props: all})
	n.Start(t)
	topics := map[string]uuid.UUID{"zero": {}, "unknown": {1, 2, 3}}
	created, err := n.Admin(t).CreateTopics(t.Context(), 2, 1, nil, "t", "u")
	if err = errors.Join(err, created.Error()); err != nil {
		t.Fatal(err)
	}
	for name, topic := range created {
		topics[name] = uuid.UUID(topic.ID)
	}
	s := connect(t, n, topics)
	s.awaitCoordinator()
	return n, s
}

func (s *session) awaitCoordinator() {
	testnode.Until(s.t, testnode.Patience, "the share coordinator", func() error {
		req := &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{"g:" + s.topics["t"].String() + ":0"}}
		res, err := req.RequestWith(s.t.Context(), s.current)
		if err != nil {
			return err
		}
		if got := s.send("summary g | t 0"); !strings.Contains(got, "error=0") {
			return errors.New(got)
		}
		return kerr.ErrorForCode(res.Coordinators[0].ErrorCode)
	})
}

func readScript(t *testing.T) string {
	script, err := os.ReadFile(scriptFile)
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}

func compare(t *testing.T, what, got, want string) {
	t.Helper()
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	if len(gotLines) != len(wantLines) {
		t.Fatalf("%s: %d lines, want %d", what, len(gotLines), len(wantLines))
	}
	var differences []string
	for i := range gotLines {
		if gotLines[i] != wantLines[i] {
			differences = append(differences, fmt.Sprintf("line %d: %s\n got %s\nwant %s", i+1, gotLines[max(i-1, 0)], gotLines[i], wantLines[i]))
		}
	}
	if n := len(differences); n > 0 {
		t.Errorf("%s: %d differences:\n%s", what, n, strings.Join(differences[:min(n, 12)], "\n"))
	}
}

func TestRequests(t *testing.T) {
	_, s := start(t, testnode.Ours, nil)
	script := regexp.MustCompile(`(?m)^>.*\n#weir `).ReplaceAllString(readScript(t), "")
	compare(t, scriptFile, s.run(script), script)
}

func TestKafkaRespondsAsRecorded(t *testing.T) {
	testnode.NeedsInterop(t)
	_, s := start(t, testnode.Apache, nil)
	got := s.run(readScript(t))
	if *rewrite {
		if err := os.WriteFile(scriptFile, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	compare(t, scriptFile, got, readScript(t))
}
