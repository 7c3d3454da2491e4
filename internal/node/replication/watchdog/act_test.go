package watchdog

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/replication/handover"
)

var (
	fullDir, goodDir = uuid.UUID{1}, uuid.UUID{2}
	onFull, onGood   = image.PartitionID{Topic: uuid.UUID{9}}, image.PartitionID{Topic: uuid.UUID{9}, Partition: 1}
)

// cluster is all that broker 1 sees: a healthy node 2 that is also the controller, and one partition in each directory.
type cluster struct {
	Replicas
	MetadataLog
	t        *testing.T
	actor    *actor
	img      *image.Image
	peerFull bool
	handed   map[image.PartitionID]bool
	refuse   bool // the verdict on a replica that is handed over is to serve it
	releases int  // requests that reported a replica as lost
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, img: image.New(), handed: map[image.PartitionID]bool{}}
	c.replay(&records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: image.MetadataDirectories},
		&records.RegisterBrokerRecord{BrokerID: 1}, &records.RegisterBrokerRecord{BrokerID: 2},
		&records.TopicRecord{Name: "t", TopicID: onFull.Topic})
	for i, dir := range []uuid.UUID{fullDir, goodDir} {
		c.replay(&records.PartitionRecord{TopicID: onFull.Topic, PartitionID: int32(i),
			Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, Directories: []uuid.UUID{dir, {3}}})
	}
	connect := func(int32) Conn { return c }
	c.actor = newActor(New(Options{
		NodeID: 1, Interval: handover.Interval, Log: c, Replicas: c, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
		ConnectBroker: connect, ConnectController: connect,
		Image: func() *image.Image { return c.img }, Epoch: func() int64 { return 0 }, OnChange: func() {},
	}))
	c.actor.health.Store(&Health{Dirs: []DirHealth{
		{Dir: Dir{ID: fullDir, Data: true}, Fault: handover.Full},
		{Dir: Dir{ID: goodDir, Data: true, Metadata: true}},
	}})
	t.Cleanup(func() { c.actor.tasks.Wait(c.actor.o.Clock) })
	return c
}

func (c *cluster) replay(list ...records.Metadata) {
	d := image.NewDelta(c.img)
	for _, r := range list {
		if err := d.Replay(records.Versioned{Record: r, Version: 1}); err != nil {
			c.t.Fatal(err)
		}
	}
	c.img = d.Image()
}

// assign lists the replica of onFull in a directory.
func (c *cluster) assign(dir uuid.UUID) {
	r := records.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Directories = onFull.Topic, onFull.Partition, []uuid.UUID{dir, {3}}
	c.replay(&r)
}

func (c *cluster) MinISR(*image.Image, string) int { return 1 }

func (c *cluster) FindBlocker(image.PartitionID) (uuid.UUID, bool) { return uuid.Zero, false }

func (c *cluster) HandOver(ids []image.PartitionID) []image.PartitionID {
	if c.refuse {
		return nil
	}
	for _, id := range ids {
		c.handed[id] = true
	}
	return ids
}

func (c *cluster) TakeBack(id image.PartitionID) { delete(c.handed, id) }

func (c *cluster) IsHandedOver(id image.PartitionID) bool { return c.handed[id] && !c.refuse }

func (c *cluster) Voters() (kraft.VoterSet, int16) {
	set, err := kraft.NewVoterSet([]kraft.Voter{{Replica: kraft.Replica{ID: 2}}})
	if err != nil {
		c.t.Fatal(err)
	}
	return set, 0
}

func (c *cluster) Close() {}

func (c *cluster) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.DescribeQuorumRequest:
		voters := []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 2, LastFetchTimestamp: 1}}
		topic := kmsg.DescribeQuorumResponseTopic{Partitions: []quorumState{{LeaderID: 2, CurrentVoters: voters}}}
		return &kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{topic}}, nil
	case *kmsg.DescribeLogDirsRequest:
		dir := kmsg.DescribeLogDirsResponseDir{TotalBytes: 100, UsableBytes: 100}
		if c.peerFull {
			dir.UsableBytes = 0
		}
		return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}, nil
	case *kmsg.AssignReplicasToDirsRequest:
		if req.Directories[0].ID == uuid.DirLost {
			c.releases++
			return req.ResponseKind(), nil
		}
	}
	c.t.Errorf("unexpected request %+v", req)
	return nil, fmt.Errorf("unexpected %T", req)
}

func (c *cluster) stepAndExpect(releases int, covered bool) {
	c.t.Helper()
	var err error
	for range 3 {
		err = c.actor.step(c.t.Context(), c.actor.Health())
	}
	if s := c.actor.State(); c.releases != releases || s.Covers(onFull) != covered || c.handed[onFull] != covered || s.Covers(onGood) {
		c.t.Fatalf("%d releases and state %+v (%v); want %d, covered: %t", c.releases, s, err, releases, covered)
	}
}

// A replica that the controller is to list as online can be elected, so the broker must serve it.
func TestReleaseFollowsTheVerdict(t *testing.T) {
	c := newCluster(t)
	c.peerFull = true
	c.stepAndExpect(0, false)
	c.peerFull = false
	c.stepAndExpect(1, true) // the image does not show the release yet
	c.assign(uuid.DirLost)
	c.stepAndExpect(1, true)
	c.assign(fullDir)
	c.refuse = true
	c.stepAndExpect(1, false)
	c.refuse = false
	c.stepAndExpect(2, true)
}

// The replica may have another reason to stay away. The cluster fails the test at any directory but LOST.
func TestEndOfAHandoverOnlyRemovesItsReason(t *testing.T) {
	c := newCluster(t)
	c.stepAndExpect(1, true)
	c.assign(uuid.DirLost)
	c.actor.health.Store(&Health{now: 1 << 20, Dirs: []DirHealth{{Dir: Dir{ID: fullDir, Data: true}}}})
	c.stepAndExpect(1, false)
}

// A sender whose keepalive is accepted sends no more while it fetches, so its link would stay unwatched.
func TestKeepaliveOfAnUnknownBrokerIsRefusedBetweenSites(t *testing.T) {
	for racks, accepted := range map[string]bool{"1": true, "2": false} {
		c := newCluster(t)
		c.replay(&records.ConfigRecord{ResourceType: image.ResourceBroker, Name: "weir.min.insync.racks", Value: &racks})
		if c.actor.Fetched(3, 7, &kmsg.FetchRequest{SessionEpoch: -1}) != accepted {
			t.Errorf("with %s racks, accepted is not %t", racks, accepted)
		}
	}
}
