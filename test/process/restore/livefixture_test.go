package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testnode"
)

// liveFixture is a running cluster and a handmade backup, whose chunks and holes a test chooses.
type liveFixture struct {
	t          *testing.T
	node       *testnode.Node
	admin      *kadm.Client
	dir        string
	repository *backup.Repository
	writer     *backup.Writer
}

func newLiveFixture(t *testing.T, n *testnode.Node) *liveFixture {
	f := &liveFixture{t: t, node: n, dir: testnode.TempDir(t)}
	f.admin = kadm.NewClient(n.Client(t, kgo.MetadataMinAge(10*time.Millisecond)))
	f.repository = backup.New(backup.Options{Store: store.NewDirectory(vfs.OS(), f.dir), Clock: clock.System{}})
	f.begin()
	return f
}

func (f *liveFixture) begin() {
	var err error
	f.writer, err = f.repository.Begin(f.t.Context(), "old-cluster")
	check(f.t, err)
	f.writer.SealBytes = 1
}

func (f *liveFixture) commit(p backup.Point) {
	p.Time = time.Now()
	check(f.t, f.writer.Commit(f.t.Context(), &p))
	f.begin()
}

// newTopic returns a topic whose empty partitions begin at some offsets.
func (f *liveFixture) newTopic(name string, starts ...int64) backup.Topic {
	t := backup.Topic{Name: name, ID: uuid.Random(rand.Reader), Replicas: 2}
	for i, start := range starts {
		t.Logs = append(t.Logs, f.writer.Restart(backup.Log{Partition: int32(i)}, start))
	}
	return t
}

// addChunk appends one record that is a month old.
func (f *liveFixture) addChunk(t backup.Topic, partition int, o batch.Options, key, value string) {
	builder := batch.NewBuilder(o)
	builder.Append(time.Now().AddDate(0, -1, 0).UnixMilli(), []byte(key), []byte(value), nil)
	var err error
	t.Logs[partition], err = f.writer.Append(f.t.Context(), &t, t.Logs[partition], builder.Build(), 0)
	check(f.t, err)
}

// addRecords appends a chunk for each offset. A record's value is "partition@offset".
func (f *liveFixture) addRecords(t backup.Topic, partition int, offsets ...int64) {
	for _, offset := range offsets {
		o := batch.NewOptions()
		o.BaseOffset = offset
		f.addChunk(t, partition, o, fmt.Sprint(offset), fmt.Sprint(partition, "@", offset))
	}
}

// hideChunk makes a chunk of partition 0 go missing.
func (f *liveFixture) hideChunk(topic string, number int) (putBack func()) {
	paths, err := filepath.Glob(fmt.Sprintf("%s/logs/%s/0.*/%010d.chunk", f.dir, topic, number))
	check(f.t, err, os.Rename(paths[0], paths[0]+".hidden"))
	return func() { check(f.t, os.Rename(paths[0]+".hidden", paths[0])) }
}

func (f *liveFixture) run(code int, command string, wants ...string) string {
	f.t.Helper()
	args := append(strings.Fields(command), "--bootstrap-server", f.node.Addr)
	if f.node.Secured != nil {
		args = append(args, "--command-config", f.node.Secured.ClientProperties(testnode.AdminUser))
	}
	out := testnode.Weir(f.t, "", args...)
	text := out.Stdout + out.Stderr
	f.t.Logf("weir %s\n%s", command, text)
	if out.Code != code || slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(text, want) }) {
		f.t.Fatalf("the exit code is %d; want %d and %q", out.Code, code, wants)
	}
	return text
}

func (f *liveFixture) restore(code int, flags string, wants ...string) string {
	f.t.Helper()
	return f.run(code, "restore --from "+f.dir+" "+flags, wants...)
}

func (f *liveFixture) expectNoLink() {
	f.t.Helper()
	if strings.Contains(f.run(0, "mirror --list"), "restore-") {
		f.t.Fatal("a link remains")
	}
}

// expectRecords appends a record to each partition, and compares the committed ones before those.
func (f *liveFixture) expectRecords(topic string, partitions int32, want ...string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 4*testnode.Patience)
	defer cancel()
	client := f.node.Client(f.t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	for p := range partitions {
		last := &kgo.Record{Topic: topic, Partition: p, Key: []byte("last"), Value: []byte("last")}
		check(f.t, client.ProduceSync(ctx, last).FirstErr())
	}
	var got []string
	for partitions > 0 {
		fetches := client.PollFetches(ctx)
		check(f.t, fetches.Err())
		for r := range fetches.RecordsAll() {
			switch value := string(r.Value); value {
			case "last":
				partitions--
			case fmt.Sprint(r.Partition, "@", r.Offset):
				got = append(got, value)
			default:
				f.t.Fatalf("%s-%d has %q at offset %d", topic, r.Partition, value, r.Offset)
			}
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		f.t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

func (f *liveFixture) expectOverrides(topic, want string) {
	f.t.Helper()
	testnode.Until(f.t, testnode.Patience, "the configs of "+topic, func() error {
		described, err := f.admin.DescribeTopicConfigs(f.t.Context(), topic)
		check(f.t, err)
		var got []string
		for _, c := range described[0].Configs {
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				got = append(got, c.Key+"="+c.MaybeValue())
			}
		}
		slices.Sort(got)
		if strings.Join(got, " ") != want {
			return fmt.Errorf("they are %q, want %q", got, want)
		}
		return nil
	})
}

// expectPosition takes -1 for none.
func (f *liveFixture) expectPosition(group, topic string, offset int64, metadata string) {
	f.t.Helper()
	all, err := f.admin.FetchOffsets(f.t.Context(), group)
	check(f.t, err)
	got, exists := all.Lookup(topic, 0)
	if !exists {
		got.At = -1
	}
	if got.At != offset || got.Metadata != metadata {
		f.t.Fatalf("group %s has %+v in %s, want %d and %q", group, got, topic, offset, metadata)
	}
}

func groupAt(id, topic string, offset int64) backup.Group {
	return backup.Group{ID: id, Offsets: []backup.Offset{{Topic: topic, Offset: offset, Metadata: "old"}}}
}

// awaitDoctor waits for a report that has all the texts.
func (f *liveFixture) awaitDoctor(wants ...string) (words string) {
	f.t.Helper()
	testnode.Until(f.t, testnode.Patience, "the doctor's finding", func() error {
		report := testnode.Weir(f.t, "", "doctor", "--quick", "-b", f.node.Addr).Stdout
		words = strings.Join(strings.Fields(report), " ")
		isLacking := slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(words, want) })
		if isLacking {
			return errors.New(report)
		}
		return nil
	})
	return words
}
