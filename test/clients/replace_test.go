package clients

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/shareload"
	"weir/test/testnode"
)

const (
	replaceTimeout = 5 * time.Minute
	wordsPerLine   = 10
)

// TestShareAndStreamsGroupsSurviveReplacement replaces three nodes of Apache Kafka with Weir, one by one, and back. A share group
// and an exactly-once application of a streams group run throughout, and must make progress after every step.
func TestShareAndStreamsGroupsSurviveReplacement(t *testing.T) {
	if !testnode.Full() {
		t.Skip("WEIR_FULL=1 runs more clients")
	}
	props := shareload.Props()
	maps.Copy(props, map[string]string{
		"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3", "share.coordinator.state.topic.num.partitions": "3",
		"min.insync.replicas": "2", "transaction.state.log.min.isr": "2", "share.coordinator.state.topic.min.isr": "2",
		"log.cleaner.dedupe.buffer.size": "2097152",
	})
	for _, key := range []string{"default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		props[key+".replication.factor"] = "3"
	}
	members := testnode.Nodes(3, testnode.Member{System: testnode.Apache})
	x := &trio{t, testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Props: props})}
	x.c.Start(t)
	jobs := shareload.Start(t, x.c, 200*time.Millisecond, kgo.MetadataMinAge(200*time.Millisecond))
	app := x.startWordCount()
	for _, to := range []testnode.System{testnode.Ours, testnode.Apache} {
		for _, n := range x.c.Nodes {
			informed := jobs.Depose(t, n)
			n.Stop(t)
			informed()
			n.Become(t, to)
			n.Start(t)
			x.restoreLeaders()
			jobs.AwaitProgress(t)
			app.await(app.lines.Load() + 1)
			t.Logf("node %d is %s; %d lines are counted", n.ID, to, len(app.out.all(t))/wordsPerLine)
		}
	}
	app.finish()
	t.Logf("share group: %+v", jobs.Finish(t))
}

// restoreLeaders waits until all replicas are in sync and the preferred ones lead, so that a replaced node leads and coordinates.
func (x *trio) restoreLeaders() {
	admin := kadm.NewClient(x.c.Client(x.t, kgo.MetadataMinAge(100*time.Millisecond)))
	defer admin.Close()
	testnode.Until(x.t, replaceTimeout, "full ISRs and preferred leaders", func() error {
		topics, err := admin.ListTopicsWithInternal(x.t.Context())
		if err != nil {
			return err
		}
		for name, topic := range topics {
			for _, p := range topic.Partitions {
				if len(p.ISR) == 3 && p.Leader == p.Replicas[0] {
					continue
				}
				time.Sleep(500 * time.Millisecond) // backs off from a node that is catching up
				_, err := admin.ElectLeaders(x.t.Context(), kadm.ElectPreferredReplica, nil)
				return errors.Join(fmt.Errorf("%s-%d: %d leads, and %v of %v are in sync", name, p.Partition, p.Leader, p.ISR, p.Replicas), err)
			}
		}
		return nil
	})
}

// wordCount is the program WordCount in a streams group, and a producer that sends it the same line again and again.
type wordCount struct {
	t       *testing.T
	client  *kgo.Client
	program *worker
	out     *shelf
	lines   atomic.Int64 // acknowledged
	stop    chan struct{}
	fed     chan error
}

func (x *trio) startWordCount() *wordCount {
	t := x.t
	w := &wordCount{t: t, stop: make(chan struct{}), fed: make(chan error, 1)}
	w.client = x.c.Client(t, kgo.DefaultProduceTopic("lines"), kgo.MetadataMinAge(200*time.Millisecond), kgo.UnknownTopicRetries(-1))
	for _, topic := range []string{"lines", "counts"} {
		if _, err := kadm.NewClient(w.client).CreateTopic(t.Context(), 3, 3, nil, topic); err != nil {
			t.Fatal(err)
		}
	}
	go func() { w.fed <- w.feed() }()
	cmd := javaProgram(t, javaLibrary(t, "kafka-streams", javaNow), "WordCount", []string{"testdata/java/WordCount.java"},
		x.seeds(), "lines", "counts", t.TempDir(), "streams")
	w.program = startWorker(t, cmd, func(string) {})
	w.await(0)
	w.out = x.shelf("counts")
	w.await(1)
	return w
}

func (w *wordCount) feed() error {
	var line []string
	for i := range wordsPerLine {
		line = append(line, fmt.Sprint("word-", i))
	}
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for {
		record := kgo.KeyStringRecord(fmt.Sprint(w.lines.Load()), strings.Join(line, " "))
		if err := w.client.ProduceSync(w.t.Context(), record).FirstErr(); err != nil {
			return err
		}
		w.lines.Add(1)
		select {
		case <-w.stop:
			return nil
		case <-pace.C:
		}
	}
}

// await waits until the words of so many lines are counted, and the application is a stable streams group.
func (w *wordCount) await(lines int64) {
	w.t.Helper()
	testnode.Until(w.t, replaceTimeout, "the word count", func() error {
		w.program.alive()
		if lines > 0 {
			if n := len(w.out.all(w.t)); int64(n) < lines*wordsPerLine {
				return fmt.Errorf("%d words of %d lines are counted", n, lines)
			}
		}
		res, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{"word-count"}}).RequestWith(w.t.Context(), w.client)
		if err == nil && (res.Groups[0].ErrorCode != 0 || res.Groups[0].State != "Stable") {
			time.Sleep(200 * time.Millisecond) // backs off while the application starts
			return fmt.Errorf("the streams group is %+v", res.Groups[0])
		}
		return err
	})
}

func (w *wordCount) finish() {
	close(w.stop)
	if err := <-w.fed; err != nil {
		w.t.Fatal("produce: ", err)
	}
	w.await(w.lines.Load())
	w.program.stop(nil)
	checkCounts(w.t, w.out.all(w.t), wordsPerLine, int(w.lines.Load()))
}
