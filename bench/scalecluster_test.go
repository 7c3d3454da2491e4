package bench

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/test/harness/testnode"
)

const (
	scaleZones = 3
	scaleLimit = 5 * time.Minute // of one step
)

// scaleCluster is three real controllers, the stand-ins, and one real broker that has no replicas.
type scaleCluster struct {
	t        *testing.T
	nodes    *testnode.Cluster
	standIns []*standIn
	link     *controllerLink

	committed chan batch.Batch
	loader    *image.Loader // replays committed, so that each step can check its effect
}

func newScaleCluster(t *testing.T, size scaleSize) *scaleCluster {
	// This is about the default at a million partitions, and gives a smaller cluster as many snapshots.
	snapshotBytes := strconv.Itoa(21 * size.partitions)
	controllers := testnode.Nodes(3, testnode.Member{Roles: testnode.ControllerOnly, Props: size.props})
	c := &scaleCluster{
		t: t, link: &controllerLink{}, committed: make(chan batch.Batch, 4096), loader: image.NewLoader(image.New()),
		nodes: testnode.NewCluster(t, testnode.ClusterOptions{
			Members: append(controllers, testnode.Member{Roles: testnode.BrokerOnly}),
			Props:   map[string]string{"metadata.log.max.record.bytes.between.snapshots": snapshotBytes},
		}),
	}
	for _, n := range c.nodes.Controllers() {
		address := fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t))
		t.Logf("profiles of controller %d: http://%s/debug/pprof/", n.ID, address)
		n.SetProp(t, "weir.metrics.listener", address)
		n.SetProp(t, "weir.metrics.pprof.enable", "true")
		n.Launch(t)
		c.link.addresses = append(c.link.addresses, n.Controller)
	}
	t.Logf("controller %d is active", c.findActive().ID)
	for i := range size.brokers {
		c.standIns = append(c.standIns, &standIn{
			id: int32(100 + i), rack: fmt.Sprint("zone-", i*scaleZones/size.brokers), dir: uuid.Random(rand.Reader),
			port: testnode.FreePort(t), controllers: c.link.addresses, epoch: -1,
		})
	}
	var reader sync.WaitGroup
	reader.Go(c.readCommitted)
	t.Cleanup(func() {
		killStandIns(c.standIns)
		reader.Wait()
	})
	return c
}

func (c *scaleCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *scaleCluster) findActive() *testnode.Node {
	return c.nodes.Node(c.nodes.WaitLeader(c.t, scaleLimit, -1).Leader)
}

// readCommitted fills c.committed until the test ends.
func (c *scaleCluster) readCommitted() {
	defer close(c.committed)
	ctx := c.t.Context()
	link := &controllerLink{addresses: c.link.addresses}
	var next int64
	for {
		batches, end, err := link.fetch(ctx, next)
		if err != nil {
			if ctx.Err() == nil {
				c.t.Errorf("reading the metadata log at offset %d: %v", next, err)
			}
			return
		}
		for _, b := range batches {
			if b.LastOffset() >= end {
				time.Sleep(linkRetry) // a fetch does not wait for a commit
				break
			}
			select {
			case c.committed <- slices.Clone(b):
				next = b.LastOffset() + 1
			case <-ctx.Done():
				return
			}
		}
	}
}

// await replays the log until done holds, and then waits until every running stand-in has fetched as much.
func (c *scaleCluster) await(what string, done func(*image.Image) bool) {
	c.t.Helper()
	timeout := time.After(scaleLimit)
	for !done(c.loader.Published()) {
		select {
		case b, ok := <-c.committed:
			if !ok {
				c.t.FailNow() // readCommitted has reported why
			}
			c.replay(b)
		case <-timeout:
			c.t.Fatalf("%s: not within %v", what, scaleLimit)
		}
	}
	poll(c.t, scaleLimit, what, func() error {
		for _, s := range c.standIns {
			if s.running && s.fetched.Load() <= c.loader.Published().Offset {
				return fmt.Errorf("broker %d is at offset %d", s.id, s.fetched.Load())
			}
		}
		return nil
	})
}

// catchUp awaits all that is committed now.
func (c *scaleCluster) catchUp() {
	end := c.nodes.WaitLeader(c.t, scaleLimit, -1).HighWatermark
	c.await("the end of the log", func(img *image.Image) bool { return img.Offset >= end-1 })
}

func (c *scaleCluster) replay(b batch.Batch) {
	recs, err := parseMetadataBatch(b)
	c.must(err)
	c.must(c.loader.Replay(recs, image.Provenance{Offset: b.LastOffset(), Epoch: b.LeaderEpoch()}))
	c.loader.Publish()
}

func parseMetadataBatch(b batch.Batch) ([]records.Versioned, error) {
	if b.IsControl() {
		return nil, nil
	}
	recs := make([]records.Versioned, 0, b.Count())
	for r, err := range b.Records(nil) {
		if err != nil {
			return nil, err
		}
		v, err := records.ParseMetadata(r.Value)
		if err != nil {
			return nil, err
		}
		recs = append(recs, v)
	}
	return recs, nil
}

func (c *scaleCluster) awaitFenced(brokers []*standIn, fenced bool) {
	c.await(fmt.Sprintf("fenced=%t for %d brokers", fenced, len(brokers)), func(img *image.Image) bool {
		return !slices.ContainsFunc(brokers, func(s *standIn) bool {
			b, ok := img.Broker(s.id)
			return !ok || b.Incarnation != s.incarnation || b.Fenced != fenced
		})
	})
}

func (c *scaleCluster) start(brokers []*standIn) {
	for _, s := range brokers {
		s.start(c.t, c.loader.Published().Offset+1)
	}
	c.awaitFenced(brokers, false)
	c.await("leaders", func(img *image.Image) bool { return hasNoPartitions(img.Leaderless()) })
}

func (c *scaleCluster) kill(brokers []*standIn) {
	killStandIns(brokers)
	c.awaitFenced(brokers, true)
}

// expandISRs sends each leader's AlterPartition request until all replicas are in sync. It may need several rounds,
// because the controller refuses a partition whose leader it has just changed.
func (c *scaleCluster) expandISRs() {
	poll(c.t, scaleLimit, "full ISRs", func() error {
		requests := planExpansions(c.loader.Published())
		if len(requests) == 0 {
			return nil
		}
		for _, req := range requests {
			var res kmsg.AlterPartitionResponse
			c.must(c.link.ask(c.t.Context(), req, &res, func() int16 { return res.ErrorCode }))
		}
		c.catchUp()
		return fmt.Errorf("%d leaders have replicas that are out of sync", len(requests))
	})
}

func planExpansions(img *image.Image) map[int32]*kmsg.AlterPartitionRequest {
	requests := map[int32]*kmsg.AlterPartitionRequest{}
	for topic := range img.Topics() {
		for i, p := range topic.Partitions() {
			if len(p.ISR) == len(p.Replicas) || p.Leader == image.NoLeader {
				continue
			}
			req := requests[p.Leader]
			if req == nil {
				leader, _ := img.Broker(p.Leader)
				req = &kmsg.AlterPartitionRequest{Version: 2, BrokerID: leader.ID, BrokerEpoch: leader.Epoch}
				requests[p.Leader] = req
			}
			if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].TopicID != topic.ID {
				req.Topics = append(req.Topics, kmsg.AlterPartitionRequestTopic{TopicID: topic.ID})
			}
			last := &req.Topics[len(req.Topics)-1]
			last.Partitions = append(last.Partitions, kmsg.AlterPartitionRequestTopicPartition{
				Partition: i, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, NewISR: p.Replicas,
			})
		}
	}
	return requests
}
