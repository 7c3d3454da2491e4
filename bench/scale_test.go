package bench

import (
	"errors"
	"flag"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
	"weir/test/harness/testnode"
)

var (
	scalePartitionsFlag = flag.Int("scale-partitions", 0, "partitions for TestScale; 0: a tiny cluster")
	scalePerTopicFlag   = flag.Int("scale-per-topic", 100, "partitions of each topic for TestScale")
	scaleOutageFlag     = flag.Bool("scale-outage", false, "end TestScale with a restart of all brokers")
)

// partitionsPerRequest keeps CreateTopics within the controller's limit of 10,000 records.
const partitionsPerRequest = 5000

type scaleSize struct {
	brokers, partitions, perTopic int
	idle                          time.Duration
	outage                        bool
	props                         map[string]string // of the controllers
}

func readScaleSize(t *testing.T) scaleSize {
	partitions, perTopic := *scalePartitionsFlag, *scalePerTopicFlag
	if partitions == 0 {
		props := map[string]string{
			"leader.imbalance.check.interval.seconds": "1",
			// A stand-in that a busy machine has paused must not be fenced, because nothing would restore its ISRs.
			"broker.session.timeout.ms": "30000",
		}
		return scaleSize{brokers: 6, partitions: 120, perTopic: 10, outage: true, props: props}
	}
	if partitions < 0 || perTopic < 1 || perTopic > partitionsPerRequest || partitions%perTopic != 0 {
		t.Fatalf("cannot divide %d partitions into topics of %d; a topic has 1 to %d",
			partitions, perTopic, partitionsPerRequest)
	}
	return scaleSize{
		brokers: 100, partitions: partitions, perTopic: perTopic, idle: 5 * time.Second, outage: *scaleOutageFlag,
	}
}

// TestScale is `make bench-scale`. Without flags it takes the same steps in a tiny cluster.
func TestScale(t *testing.T) {
	size := readScaleSize(t)
	c := newScaleCluster(t, size)
	c.start(c.standIns)
	one := c.standIns[:1]
	zone := slices.DeleteFunc(slices.Clone(c.standIns), func(s *standIn) bool { return s.rack != one[0].rack })

	t.Logf("%d brokers, %d partitions, %d in each topic", size.brokers, size.partitions, size.perTopic)
	t.Logf("%-34s %8s %9s %9s %8s %8s", "step", "seconds", "records", "elections", "CPU s", "peak MB")
	c.measure("create the topics", func() { c.createTopics(size) })
	rest := func() { time.Sleep(size.idle) } // the time itself is what is measured
	c.measure("settle", rest)
	c.measure("idle", rest)

	c.measure("fence a broker", func() { c.kill(one) })
	c.checkReplaced(one)
	c.measure("unfence it", func() { c.start(one) })
	c.measure("add it to its ISRs", c.expandISRs)

	c.measure("shut a broker down", func() {
		zone[1].leaving.Store(true)
		c.awaitFenced(zone[1:2], true)
	})
	c.checkReplaced(zone[1:2])
	c.kill(zone[1:2])
	c.start(zone[1:2])
	c.expandISRs()

	c.measure("fence a zone", func() { c.kill(zone) })
	c.checkReplaced(zone)
	c.measure("unfence it", func() { c.start(zone) })
	c.measure("add it to its ISRs", c.expandISRs)
	c.measure("wait for preferred leaders", func() {
		c.await("preferred leaders", func(img *image.Image) bool { return hasNoPartitions(img.Imbalanced()) })
	})

	c.reportSnapshot()
	c.measureReplay(size)
	c.measureFailover()

	if size.outage {
		c.measure("fence all brokers", func() { c.kill(c.standIns) })
		c.measure("unfence them", func() { c.start(c.standIns) })
	}
}

// measure logs a row of the table. Its CPU time and its resident memory are the most that any controller took.
// An election of a controller in any step but the failover is a sign of overload.
func (c *scaleCluster) measure(name string, step func()) {
	c.catchUp()
	before := c.loader.Published().Provenance
	cpuBefore := map[int]float64{}
	for _, pid := range c.listControllerPIDs() {
		seconds, err := cpuSeconds([]int{pid})
		c.must(errors.Join(err, resetPeaks([]int{pid})))
		cpuBefore[pid] = seconds
	}
	began := time.Now()
	step()
	took := time.Since(began)

	var mostCPU float64
	var mostMB int64
	for _, pid := range c.listControllerPIDs() {
		seconds, err := cpuSeconds([]int{pid})
		c.must(err)
		mostCPU = max(mostCPU, seconds-cpuBefore[pid])
		mostMB = max(mostMB, c.readPeakMB(pid))
	}
	after := c.loader.Published()
	c.t.Logf("%-34s %8.2f %9d %9d %8.2f %8d",
		name, took.Seconds(), after.Offset-before.Offset, after.Epoch-before.Epoch, mostCPU, mostMB)
}

func (c *scaleCluster) listControllerPIDs() []int {
	var pids []int
	for _, n := range c.nodes.Controllers() {
		if n.Running() {
			pids = append(pids, n.PID())
		}
	}
	return pids
}

func (c *scaleCluster) readPeakMB(pid int) int64 {
	kib, err := sumStatus([]int{pid}, "VmHWM")
	c.must(err)
	return kib * 1024 / 1e6
}

func scaleTopic(number int) string { return fmt.Sprintf("topic-%07d", number) }

func (c *scaleCluster) createTopics(size scaleSize) {
	topics := make([]kmsg.CreateTopicsRequestTopic, size.partitions/size.perTopic)
	for i := range topics {
		topics[i] = kmsg.CreateTopicsRequestTopic{
			Topic: scaleTopic(i), NumPartitions: int32(size.perTopic), ReplicationFactor: scaleZones,
		}
	}
	for some := range slices.Chunk(topics, partitionsPerRequest/size.perTopic) {
		c.create(some...)
	}
	c.await("all partitions", func(img *image.Image) bool { return img.NumPartitions() == size.partitions })
}

func (c *scaleCluster) create(topics ...kmsg.CreateTopicsRequestTopic) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.Topics = createTopicsVersion, topics
	var res kmsg.CreateTopicsResponse
	c.must(c.link.ask(c.t.Context(), req, &res, func() int16 {
		for _, topic := range res.Topics {
			if topic.ErrorCode != 0 && topic.ErrorCode != kerr.TopicAlreadyExists.Code { // as after a retry
				return topic.ErrorCode
			}
		}
		return 0
	}))
}

// checkReplaced requires that the partitions of fenced brokers go on without them.
func (c *scaleCluster) checkReplaced(brokers []*standIn) {
	for _, s := range brokers {
		for id, p := range c.loader.Published().PartitionsOn(s.id) {
			if slices.Contains(p.ISR, s.id) || !slices.Contains(p.ISR, p.Leader) {
				c.t.Fatalf("broker %d is fenced, and partition %v has leader %d and ISR %v", s.id, id, p.Leader, p.ISR)
			}
		}
	}
}

func hasNoPartitions(partitions iter.Seq2[image.PartitionID, *image.Partition]) bool {
	for range partitions {
		return false
	}
	return true
}

// reportSnapshot logs how long the newest snapshot took. Its first batch has the time at which the controller began,
// and the file last changed when it was renamed after the fsync.
func (c *scaleCluster) reportSnapshot() {
	pattern := filepath.Join(c.findActive().LogDirs[0], metalog.PartitionDir, "*[1-9]*.checkpoint")
	var path string
	poll(c.t, scaleLimit, "a snapshot", func() error {
		paths, err := filepath.Glob(pattern)
		c.must(err)
		if len(paths) == 0 {
			return fmt.Errorf("no file matches %s", pattern)
		}
		path = slices.Max(paths)
		return nil
	})
	var stat unix.Stat_t
	c.must(unix.Stat(path, &stat))
	content, err := os.ReadFile(path)
	c.must(err)
	header, _, err := batch.Next(content)
	c.must(err)
	took := time.Unix(stat.Ctim.Unix()).Sub(time.UnixMilli(header.MaxTimestamp()))
	c.t.Logf("%-34s %8.2f", fmt.Sprintf("write a snapshot of %d MB", len(content)/1e6), took.Seconds())
}

// measureReplay starts the real broker with an empty disk. The row has its own CPU time and memory.
func (c *scaleCluster) measureReplay(size scaleSize) {
	broker := c.nodes.Nodes[len(c.nodes.Nodes)-1]
	began := time.Now()
	broker.Start(c.t)
	took := time.Since(began)
	seconds, err := cpuSeconds([]int{broker.PID()})
	c.must(err)
	c.t.Logf("%-34s %8.2f %28.2f %8d", "replay on a new broker", took.Seconds(), seconds, c.readPeakMB(broker.PID()))

	client, err := dial(broker.Addr)
	c.must(err)
	defer client.close()
	last, err := client.leaders(scaleTopic(size.partitions/size.perTopic - 1))
	c.must(err)
	if int(last.partitions) != size.perTopic {
		c.t.Fatalf("the broker knows %d partitions of %s, want %d", last.partitions, last.name, size.perTopic)
	}
	broker.Stop(c.t)
}

// measureFailover kills the active controller, waits for a write of its successor, and starts it again.
func (c *scaleCluster) measureFailover() {
	old := c.findActive()
	c.measure("fail over the controller", func() {
		old.Kill(c.t)
		c.create(kmsg.CreateTopicsRequestTopic{Topic: "later", NumPartitions: 1, ReplicationFactor: scaleZones})
		c.catchUp()
	})
	c.measure("restart the old controller", func() {
		old.Start(c.t)
		testnode.Until(c.t, scaleLimit, "the old controller's return", func() error {
			quorum, err := c.nodes.Quorum()
			if err == nil && quorum.Voters[old.ID] <= c.loader.Published().Offset {
				return fmt.Errorf("its log ends at offset %d", quorum.Voters[old.ID])
			}
			return err
		})
	})
}
