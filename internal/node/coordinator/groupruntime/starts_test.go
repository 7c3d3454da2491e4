package groupruntime

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// fakeLogs is the leader of all partitions. Their logs have the offsets 0 to 99, unless a test sets others.
type fakeLogs struct {
	mu       sync.Mutex
	ranges   map[int32][2]int64
	isDown   bool
	requests int
}

func (l *fakeLogs) connect(int32) coordinator.Node { return l }

func (*fakeLogs) Close() {}

func (l *fakeLogs) set(partition int32, start, end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ranges == nil {
		l.ranges = map[int32][2]int64{}
	}
	l.ranges[partition] = [2]int64{start, end}
}

func (l *fakeLogs) setDown(isDown bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isDown = isDown
}

func (l *fakeLogs) countRequests() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.requests
}

func (l *fakeLogs) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests++
	if l.isDown {
		return nil, kerr.BrokerNotAvailable
	}
	res := &kmsg.OffsetForLeaderEpochResponse{}
	for _, t := range req.(*kmsg.OffsetForLeaderEpochRequest).Topics {
		row := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			offsets, isSet := l.ranges[p.Partition]
			if !isSet {
				offsets = [2]int64{0, 100}
			}
			end := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, EndOffset: offsets[1]}
			// Each log is like a restored one, whose earlier epochs end at its end for a consumer.
			if p.LeaderEpoch < 0 && req.(*kmsg.OffsetForLeaderEpochRequest).ReplicaID >= 0 {
				end.EndOffset = offsets[0]
			}
			row.Partitions = append(row.Partitions, end)
		}
		res.Topics = append(res.Topics, row)
	}
	return res, nil
}

// subscribeToEmpty lets a member join while partition 1 is empty, and waits for the survey.
func (a *application) subscribeToEmpty() *client {
	a.logs.set(1, 0, 0)
	c := a.addClient()
	pass(time.Second)
	return c
}

// restartAroundRecords stops the group, writes to partition 1, and starts the group again.
func (a *application) restartAroundRecords(away time.Duration) {
	a.stop()
	a.logs.set(1, 0, 100)
	pass(away)
	a.addClient()
	pass(2 * time.Second)
}

func TestGroupStartsAPartitionThatWasEmptyAtItsFirstRecord(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){
		"it commits in another partition, and restarts": func(a *application) {
			a.subscribeToEmpty().commit(7)
			a.restartAroundRecords(time.Second)
			a.takeOver()
			a.wantOffsets(2, 7, 0)
		},
		"it commits in another partition, and runs on": func(a *application) {
			a.subscribeToEmpty().commit(7)
			a.logs.set(1, 0, 100)
			pass(10 * time.Second)
			a.takeOver()
			a.wantOffsets(2, 7, 0)
		},
		"it has had nothing to commit": func(a *application) {
			a.subscribeToEmpty()
			pass(20 * time.Minute)
			a.restartAroundRecords(20 * time.Hour)
			a.wantOffsets(0, -1, 0)
		},
		"it has had nothing to commit, and a new coordinator": func(a *application) {
			a.subscribeToEmpty()
			a.takeOver()
			pass(time.Second)
			a.restartAroundRecords(time.Second)
			a.wantOffsets(0, -1, 0)
		},
		"its member has crashed": func(a *application) {
			a.subscribeToEmpty()
			a.logs.set(1, 0, 100)
			pass(time.Minute)
			a.restartAroundRecords(time.Hour)
			a.wantOffsets(0, -1, 0)
		},
		"retention has emptied it": func(a *application) {
			a.logs.set(1, 40, 40)
			a.addClient().commit(7)
			pass(time.Minute)
			a.wantOffsets(2, 7, 40)
		},
		"its leader answers late": func(a *application) {
			a.logs.setDown(true)
			a.subscribeToEmpty().commit(7)
			pass(time.Minute)
			a.wantOffsets(1, 7, -1)
			a.logs.setDown(false)
			pass(3 * time.Second)
			a.wantOffsets(2, 7, 0)
		},
		"its topic is created later": func(a *application) {
			topic, _ := a.groups.image().Topic("t")
			a.addClient()
			a.publish(&records.RemoveTopicRecord{TopicID: topic.ID})
			a.takeOver() // which forgets the former topic
			d := image.NewDelta(a.groups.image())
			created := &records.TopicRecord{Name: "t", TopicID: secondID}
			for _, m := range []records.Metadata{created, ledPartition(secondID, 0)} {
				if err := d.Replay(records.Versioned{Record: m}); err != nil {
					a.Fatal(err)
				}
			}
			img := d.Apply(image.Provenance{Offset: a.groups.image().Offset + 1})
			a.groups.applyGrowths(img, d)
			synctest.Wait() // a review overtakes the image
			a.groups.seen.Store(a.groups.topics().next(img, d))
			a.rebalance()
			a.wantOffsets(0, 0)
		},
	})
}

func TestStartRewindsNoGroupOverOlderRecords(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){
		"the partition had records": func(a *application) {
			a.logs.set(1, 99, 100)
			a.addClient().commit(7)
			pass(time.Minute)
			a.restartAroundRecords(time.Minute)
			a.wantOffsets(1, 7, -1)
		},
		"it reads the records, and never commits": func(a *application) {
			a.subscribeToEmpty()
			a.logs.set(1, 0, 100)
			pass(2*time.Minute + time.Second)
			a.restartAroundRecords(time.Second)
			a.wantOffsets(0, -1, -1)
		},
		"it runs briefly again and again, and never commits": func(a *application) {
			a.subscribeToEmpty()
			for range 4 {
				a.restartAroundRecords(2 * time.Second)
			}
			a.wantOffsets(0, -1, -1)
		},
		"it has never committed, and returns after a day": func(a *application) {
			a.subscribeToEmpty()
			a.restartAroundRecords(25 * time.Hour)
			a.wantOffsets(0, -1, -1)
		},
		"it is deleted": func(a *application) {
			a.subscribeToEmpty()
			a.stop()
			if err := a.groups.Delete(a.ctx, "g"); err != nil {
				a.Fatal(err)
			}
			a.restartAroundRecords(time.Second)
			a.wantOffsets(0, -1, -1)
		},
		"it is stopped without a commit": func(a *application) {
			a.subscribeToEmpty()
			a.stop()
			a.wantOffsets(0, -1, -1)
		},
		"the topic is a mirror": func(a *application) {
			topic, _ := a.groups.image().Topic("t")
			copied := mirror.Topic{ID: topic.ID, Link: "dr", State: mirror.Mirroring, Counter: 1}
			a.publishEdits(copied.Edits())
			a.subscribeToEmpty()
			a.restartAroundRecords(time.Second)
			a.wantOffsets(0, -1, -1)
		},
	})
}

func TestStartsCostLittle(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){
		"a client that commits everywhere gets none": func(a *application) {
			c := a.subscribeToEmpty()
			c.commit(7)
			pass(4 * time.Second)
			a.wantOffsets(1, 7, -1)
			c = a.addClient()
			pass(time.Second)
			a.wantOffsets(1, 7, 0)
			c.commit(7, 0)
			asked := a.logs.countRequests()
			pass(10 * time.Minute)
			if more := a.logs.countRequests() - asked; more > 0 {
				a.Errorf("the leader was asked %d more times", more)
			}
		},
		"thousands of partitions take one request, and no offsets": func(a *application) {
			var added []records.Metadata
			topic, _ := a.groups.image().Topic("t")
			for p := range int32(5000) {
				added = append(added, ledPartition(topic.ID, p))
				a.logs.set(p, 0, 0)
			}
			a.publish(added[2:]...)
			a.addClient()
			pass(20 * time.Second)
			a.wantOffsets(0, 0, 0)
			if got := a.logs.countRequests(); got != 1 {
				a.Errorf("the leader was asked %d times", got)
			}
		},
		"a group without members or commits loses them when memory is scarce": func(a *application) {
			a.subscribeToEmpty()
			pool := limit.NewPool(nil, limit.Spec{Max: testLimit})
			pool.Add(testLimit / 100 * 85)
			a.groups.o.Pool = pool
			a.restartAroundRecords(2 * time.Minute)
			a.wantOffsets(0, -1, -1)
		},
	})
}
