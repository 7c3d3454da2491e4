package clients

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/config"
	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// roundWriter is a program that registers a new version and writes records of it, round after round. At a line of
// input it goes on to invalid records and to transactions, and ends.
type roundWriter struct {
	input  io.Writer
	rounds atomic.Int32
	ended  chan struct{}
	err    error
}

func startRoundWriter(t *testing.T, program *exec.Cmd, args ...string) *roundWriter {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	cmd := exec.CommandContext(ctx, program.Path, append(program.Args[1:], args...)...)
	cmd.Stderr = t.Output()
	input, err := cmd.StdinPipe()
	failOn(t, err)
	output, err := cmd.StdoutPipe()
	failOn(t, err)
	failOn(t, cmd.Start())
	w := &roundWriter{input: input, ended: make(chan struct{})}
	go func() {
		defer close(w.ended)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			w.rounds.Add(1)
		}
		w.err = cmd.Wait()
	}()
	t.Cleanup(func() {
		cancel()
		<-w.ended
	})
	return w
}

func awaitRounds(t *testing.T, writers ...*roundWriter) {
	t.Helper()
	for _, w := range writers {
		want := w.rounds.Load() + 3
		testnode.Until(t, 4*testnode.Patience, "three more rounds", func() error {
			select {
			case <-w.ended:
				t.Fatalf("a writer has ended: %v", w.err)
			default:
			}
			if got := w.rounds.Load(); got < want {
				return fmt.Errorf("%d of %d are done", got, want)
			}
			return nil
		})
	}
}

// finish returns the keys of the valid records that the rounds have written to each topic.
func (w *roundWriter) finish(t *testing.T, inHeader ...string) (keys []string) {
	t.Helper()
	_, err := fmt.Fprintln(w.input)
	failOn(t, err)
	<-w.ended
	failOn(t, w.err)
	for round := range w.rounds.Load() {
		for _, place := range inHeader {
			keys = append(keys, fmt.Sprint(round, " ", place))
		}
	}
	return append(keys, "after the faults")
}

// requiredJavaProgram has Confluent's client from Flink's jar, because Maven Central lacks Confluent's own.
func requiredJavaProgram(t *testing.T) *exec.Cmd {
	libraries := filepath.Join(t.TempDir(), "flink-and-kafka-clients")
	failOn(t, os.Mkdir(libraries, 0o700))
	jars, err := filepath.Glob(filepath.Join(flinkAvroLibraries(t), "*.jar"))
	failOn(t, err)
	producer := filepath.Join(javaLibrary(t, "kafka-clients", javaNow), "kafka-clients-"+javaNow+".jar")
	for _, jar := range append(jars, producer) {
		failOn(t, os.Symlink(jar, filepath.Join(libraries, filepath.Base(jar))))
	}
	return clientlib.JavaProgram(t, libraries, "Required", []string{"testdata/flink/Required.java"})
}

func expectCommittedKeys(t *testing.T, c *testnode.Cluster, topic string, want []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	reader := c.Client(t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var got []string
	for len(got) == 0 || got[len(got)-1] != "committed" {
		fetches := reader.PollFetches(ctx)
		failOn(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Key)) })
	}
	if diff := cmp.Diff(append(want, "committed"), got); diff != "" {
		t.Errorf("the keys in %s (-want +got):\n%s", topic, diff)
	}
}

// TestRequiredSchemas lets stock serializers write to topics with the full check, while the registry's leader dies.
func TestRequiredSchemas(t *testing.T) {
	together(t)
	javaProgram := requiredJavaProgram(t)
	pythonProgram := exec.Command(python(t, pythonSerializers...), "testdata/required.py")
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props:   map[string]string{"offsets.topic.replication.factor": "3"}, // also of the registry's topic
	})
	var brokers, urls []string
	for _, n := range c.Nodes {
		n.EnableRegistry(t)
		brokers, urls = append(brokers, n.Addr), append(urls, "http://"+n.RegistryAddr())
	}
	c.Start(t)
	jobs := orderJobs(t, "python", "", "", "", map[string]any{})
	settings := map[string]*string{config.KeyRequireValueSchema: new("true"), config.KeyValidationLevel: new("full")}
	for _, topic := range []string{"java-avro", jobs[0].Topic, jobs[1].Topic, jobs[2].Topic} {
		_, err := kadm.NewClient(c.Client(t)).CreateTopic(t.Context(), 1, 3, settings, topic)
		failOn(t, err)
	}
	args := []string{strings.Join(brokers, ","), strings.Join(urls, ",")}
	java, python := startRoundWriter(t, javaProgram, args...), startRoundWriter(t, pythonProgram, args...)
	failOn(t, json.NewEncoder(python.input).Encode(jobs))

	awaitRounds(t, java, python)
	for range 2 { // the second time, a broker that has just loaded the registry may take over
		leader := c.WaitRegistryLeader(t)
		leader.Kill(t)
		awaitRounds(t, java, python)
		leader.Start(t)
	}
	awaitRounds(t, java, python)

	keys := java.finish(t, "False")
	for i := range 20 {
		if i != 7 {
			keys = append(keys, fmt.Sprint("in flight ", i))
		}
	}
	expectCommittedKeys(t, c, "java-avro", keys)
	keys = python.finish(t, "False", "True")
	for _, job := range jobs {
		expectCommittedKeys(t, c, job.Topic, keys)
	}
}
