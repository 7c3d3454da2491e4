package compare

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

// aftermath is how long the clients write after they have recovered, so that compaction reaches the event.
const aftermath = 4 * time.Second

// heartbeatInterval is that of the consumers.
const heartbeatInterval = 3 * time.Second

const firstNode = 1

// run is one day on one cluster.
type run struct {
	*cluster
	operator
	load       *workload
	ids        map[target]int32
	background sync.WaitGroup // what events have left running
}

func runDay(t *testing.T, c *cluster, all programs, d day) trace {
	c.beginDay(t)
	r := &run{cluster: c, operator: newOperator(t, c)}
	t.Cleanup(r.background.Wait)
	usual, second := r.assignJobs()
	r.load = startWorkload(t, all, c.servers, fmt.Sprintf("day%d-", c.days))
	r.prepareCluster(usual, second)
	r.addClients()
	stopWriting := r.load.startWriting()
	r.load.awaitProgress()
	r.electPreferred() // starting the clients can overload a machine enough to move leaders
	r.load.awaitProgress()
	time.Sleep(rand.N(heartbeatInterval)) // or every run would meet the clients' timers at the same point
	r.load.endWarmUp()

	r.perform(d)
	r.background.Wait()
	r.load.awaitProgress()
	time.Sleep(aftermath) // segments roll by age
	stopWriting()
	r.load.awaitOutcomes()

	ends := r.load.markEnds()
	copies := r.countStored(ends)
	r.addFreshReaders(ends)
	r.load.awaitReaders(ends)
	for _, n := range c.Nodes {
		if !n.Running() {
			t.Fatalf("node %d has crashed", n.ID)
		}
	}
	return r.load.finish(copies)
}

func (r *run) perform(d day) {
	if len(d) == 0 {
		return
	}
	e := d[0]
	findPerformer(e.action)(r, e, func() {
		end := time.Now().Add(e.length)
		r.perform(d[1:])
		time.Sleep(time.Until(end)) // the length is an input of the measurement
	})
}

func (r *run) findNode(which target) *testnode.Node { return r.Node(r.ids[which]) }

func (r *run) listIDs(targets ...target) (ids []int32) {
	for _, which := range targets {
		ids = append(ids, r.ids[which])
	}
	return ids
}

func (r *run) nameTopic(l gauge.Library, kind string) string {
	return fmt.Sprintf("%s%s-%s", r.load.prefix, l, kind)
}

// nameSharedTopic returns the topic of all libraries' transactions, so that each reads those of the others.
func (r *run) nameSharedTopic() string { return r.load.prefix + "transactions" }

// assignJobs names the nodes. It returns the replicas of most partitions, and those of each plain topic's second one.
func (r *run) assignJobs() (usual, second []int32) {
	id := r.WaitLeader(r.t, adminTimeout, -1).Leader
	switch r.layout {
	case oneNode:
		r.ids = map[target]int32{leader: id}
		return r.listIDs(leader), r.listIDs(leader)
	case twoNodes: // a partition that lost its leader for the whole outage would hide the pauses of the others
		r.ids = map[target]int32{onlyController: id, leader: 2}
		return r.listIDs(leader, onlyController), r.listIDs(leader, onlyController)
	}
	id = r.moveControllerOffFirstNode(id)
	other := map[int32]int32{2: 3, 3: 2}[id]
	r.ids = map[target]int32{controller: id, leader: other, follower: firstNode}
	return r.listIDs(leader, follower, controller), r.listIDs(controller, follower, leader)
}

// moveControllerOffFirstNode returns the new active controller, and leaves node 1 free to be the follower.
// Clients favour that node: kafka-go's consumer asks only the first bootstrap server, and Sarama mostly the first
// broker of its metadata. Their pauses would otherwise depend on which node has won the election.
func (r *run) moveControllerOffFirstNode(id int32) int32 {
	for id == firstNode {
		r.Node(id).Restart(r.t)
		id = r.WaitLeader(r.t, adminTimeout, -1).Leader
	}
	return id
}

func (r *run) prepareCluster(usual, second []int32) {
	r.deleteTopics()
	compaction := map[string]string{"cleanup.policy": "compact", "segment.ms": "2000", "min.cleanable.dirty.ratio": "0"}
	topics := []kmsg.CreateTopicsRequestTopic{describeTopic(r.nameSharedTopic(), nil, usual)}
	topics = append(topics, describeTopic(r.nameTopic(gauge.KafkaGo, "unacknowledged"), nil, usual))
	for _, l := range clientlib.Libraries {
		topics = append(topics,
			describeTopic(r.nameTopic(l, "plain"), nil, usual, second),
			describeTopic(r.nameTopic(l, "compacted"), compaction, usual))
	}
	r.createTopics(topics...)
	r.placeCoordinators(usual)
	r.awaitKnownEverywhere(topics[len(topics)-1].Topic)
}

func (r *run) addClients() {
	for l, driver := range r.load.drivers {
		driver.AwaitReady(r.t)
		plain := r.nameTopic(l, "plain")
		partitions := []partition{{plain, 0}, {plain, 1}, {r.nameTopic(l, "compacted"), 0}}
		for _, p := range partitions {
			r.load.addFeed(feed{writer: client{l, producer}, partition: p, compacted: p.Topic != plain})
		}
		if l == gauge.KafkaGo {
			r.load.addFeed(feed{writer: client{l, acksZero}, partition: partition{r.nameTopic(l, "unacknowledged"), 0}})
		} else {
			r.load.addFeed(feed{writer: client{l, transactions}, partition: partition{r.nameSharedTopic(), 0}})
		}
		r.load.addReader(client{l, consumer}, "consume", partitions)
		r.load.addMonitor(l, plain)
	}
}

func (r *run) addFreshReaders(ends map[partition]int) {
	for _, l := range clientlib.Libraries {
		var partitions []partition
		for p := range ends {
			if p.Topic == r.nameSharedTopic() || strings.HasPrefix(p.Topic, r.nameTopic(l, "")) {
				partitions = append(partitions, p)
			}
		}
		r.load.addReader(client{l, freshReader}, "reread", partitions)
	}
}

// countStored writes each partition's last record, and counts the committed copies of all records up to it.
func (r *run) countStored(ends map[partition]int) (copies map[int]int) {
	ctx, cancel := context.WithTimeout(r.t.Context(), adminTimeout)
	defer cancel()
	auditor := r.Client(r.t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(pollInterval),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(pollInterval),
		kgo.ConsumeTopics(listTopics(slices.Collect(maps.Keys(ends)))...))
	defer auditor.Close()
	var marks []*kgo.Record
	unread := map[int]partition{}
	for p, id := range ends {
		value := []byte(strconv.Itoa(id))
		marks = append(marks, &kgo.Record{Topic: p.Topic, Partition: p.Index, Key: value, Value: value})
		unread[id] = p
	}
	failOn(r.t, auditor.ProduceSync(ctx, marks...).FirstErr())
	copies = map[int]int{}
	for len(unread) > 0 {
		fetches := auditor.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			r.t.Fatalf("cannot read %v to the end: %v", unread, err)
		}
		for _, rec := range fetches.Records() {
			id, err := strconv.Atoi(string(rec.Value))
			failOn(r.t, err)
			copies[id]++
			delete(unread, id)
		}
	}
	return copies
}
