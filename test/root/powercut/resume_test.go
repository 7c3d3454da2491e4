package powercut

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/storage"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

// Nothing but the broker's background work syncs the records that must survive here.
func TestResumePointUnderOtherPrograms(t *testing.T) {
	r := newRig(t, 1)
	node := r.cluster.Nodes[0]
	node.SetProp(t, "log.flush.offset.checkpoint.interval.ms", "1000")
	r.start()
	for _, next := range []struct {
		topic   string
		system  testnode.System
		binary  string
		resumes bool
	}{
		{"tree", testnode.Ours, testnode.Binary(t), true},
		{"kafka", testnode.Apache, "", false},
		{"release", testnode.Ours, released.Binary(t), true},
	} {
		point := r.writeUpToResumePoint(next.topic)
		r.write(next.topic, "lost")
		r.losePower(next.topic)

		r.runAs(next.system, next.binary)
		if _, err := os.Stat(point); errors.Is(err, fs.ErrNotExist) == next.resumes {
			t.Fatalf("%s: looking for the resume point returned %v", next.topic, err)
		}
		r.write(next.topic, "after the cut")
		r.expectCommitted(next.topic, "committed", "large", "after the cut")
		r.losePower()

		r.runAs(testnode.Ours, testnode.Binary(t))
		r.write(next.topic, "after the return")
		r.expectCommitted(next.topic, "committed", "large", "after the cut", "after the return")
		skipped := regexp.MustCompile("recovering a segment.*partition=" + next.topic + "-0 .*skipped=[1-9]")
		if resumed := skipped.MatchString(node.LogText(t)); resumed != next.resumes {
			t.Fatalf("%s: recovery began at a resume point: %v", next.topic, resumed)
		}
	}
}

// writeUpToResumePoint creates a topic whose last record causes a resume point, and returns the path of that.
func (r *rig) writeUpToResumePoint(topic string) string {
	r.Helper()
	r.create(map[string]*string{"max.message.bytes": new("6000000")}, topic)
	p := r.newProducer(topic)
	r.check(p.begin("aborted"))
	p.end(kgo.TryAbort)
	p.commit("committed")
	client := r.connect(kgo.ProducerBatchMaxBytes(6_000_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	large := &kgo.Record{Topic: topic, Key: make([]byte, 5<<20), Value: []byte("large")}
	r.check(client.ProduceSync(r.newContext(), large).FirstErr())

	path := filepath.Join(r.cluster.Nodes[0].LogDirs[0], topic+"-0", storage.ResumePointFile)
	testnode.Until(r, timeout, "a resume point", func() error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		_, err = f.Read(make([]byte, 1))
		return errors.Join(err, f.Sync(), f.Close()) // the broker's fsync of this file may still be running
	})
	return path
}
