package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func countOffsets(t *testing.T, admin *kadm.Client, topic string) (total int64) {
	testnode.Until(t, time.Minute, "every partition has a leader", func() error {
		ends, err := admin.ListEndOffsets(t.Context(), topic)
		total = 0
		ends.Each(func(end kadm.ListedOffset) { total += end.Offset })
		return errors.Join(err, ends.Error())
	})
	return total
}

// The copy is killed five times, and one of its runs loses a node.
func TestKilledCopyEqualsItsSource(t *testing.T) {
	t.Parallel()
	const partitions, kills = 4, 5
	count := 1_000_000
	if testing.Short() {
		count = 60_000
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props: map[string]string{
			"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "3",
			"transaction.state.log.num.partitions": "1", "transaction.state.log.replication.factor": "3",
		},
	})
	c.Start(t)
	producer := c.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(producer)
	if _, err := admin.CreateTopics(t.Context(), partitions, 3, nil, "from", "to"); err != nil {
		t.Fatal(err)
	}
	valueOf := func(n int) []byte { return fmt.Appendf(nil, "record %d", n) }
	var written kgo.FirstErrPromise
	for n := range count {
		r := &kgo.Record{Topic: "from", Partition: int32(n % partitions), Key: []byte{byte(n)}, Value: valueOf(n)}
		producer.Produce(t.Context(), r, written.Promise())
	}
	if err := written.Err(); err != nil {
		t.Fatal(err)
	}

	args := []string{"copy", "from", "to", "-b", c.Node(1).Addr + "," + c.Node(2).Addr}
	for i := range kills {
		before := countOffsets(t, admin, "to")
		cmd := exec.Command(testnode.Binary(t), append(args, fmt.Sprint("--rate=", count/10))...)
		cmd.Stderr = t.Output()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { cmd.Process.Kill() })
		if i == 2 {
			c.Node(3).Kill(t)
		}
		testnode.Until(t, 2*time.Minute, "the copy writes", func() error {
			total := countOffsets(t, admin, "to")
			if total < before+int64(count/12) {
				return fmt.Errorf("it has %d offsets", total)
			}
			return nil
		})
		cmd.Process.Kill()
		cmd.Wait()
	}
	if out := testnode.Weir(t, "", args...); out.Code != 0 {
		t.Fatalf("%+v", out)
	}

	// A record after the copy shows where each partition ends.
	for p := range int32(partitions) {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "to", Partition: p}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	consumer := c.Client(t, kgo.ConsumeTopics("to"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var seen [partitions]int
	for ended := 0; ended < partitions; {
		for _, r := range consumer.PollFetches(t.Context()).Records() {
			n := seen[r.Partition]*partitions + int(r.Partition)
			seen[r.Partition]++
			if n >= count && r.Value == nil {
				ended++
			} else if !bytes.Equal(r.Value, valueOf(n)) || !bytes.Equal(r.Key, []byte{byte(n)}) {
				t.Fatalf("partition %d has %q in place of record %d", r.Partition, r.Value, n)
			}
		}
	}
	t.Logf("the kills left %d aborted records and markers", countOffsets(t, admin, "to")-int64(count+partitions))
}
