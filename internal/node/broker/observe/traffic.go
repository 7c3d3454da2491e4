package observe

import (
	"iter"
	"maps"
	"sync"

	"weir/internal/node/metrics"
	"weir/internal/node/replication/partition"
)

// trafficTally keeps the counts of replicas that have closed. Prometheus takes a counter that falls for a restart,
// and shows its whole value as new traffic.
type trafficTally struct {
	mu     sync.Mutex
	open   map[*partition.Stats]string // the topics of the replicas at the last reading
	closed trafficCounts
}

type trafficCounts struct {
	topics      map[string]metrics.Topic // the empty name has the topics that have left this broker
	replication metrics.Traffic
}

func (c *trafficCounts) addTopic(name string, counts metrics.Topic) {
	if c.topics == nil {
		c.topics = map[string]metrics.Topic{}
	}
	counts.Add(c.topics[name])
	c.topics[name] = counts
}

func (c *trafficCounts) addReplica(topic string, s *partition.Stats) {
	c.replication.ReplicationBytesIn += s.ReplicationBytesIn.Load()
	c.replication.ReplicationBytesOut += s.ReplicationBytesOut.Load()
	c.addTopic(topic, metrics.Topic{
		MessagesIn:            s.MessagesIn.Load(),
		BytesIn:               s.BytesIn.Load(),
		BytesOut:              s.BytesOut.Load(),
		ProduceRequests:       s.ProduceRequests.Load(),
		FailedProduceRequests: s.FailedProduce.Load(),
		FetchRequests:         s.FetchRequests.Load(),
		FailedFetchRequests:   s.FailedFetch.Load(),
		ProduceConversions:    s.ProduceConversions.Load(),
		FetchConversions:      s.FetchConversions.Load(),
	})
}

// read returns the counts so far. It lists the replicas under the lock, so that no older list follows a newer one.
func (t *trafficTally) read(listOpen func() map[*partition.Stats]string) trafficCounts {
	t.mu.Lock()
	defer t.mu.Unlock()
	open := listOpen()
	for stats, topic := range t.open {
		if _, stillOpen := open[stats]; !stillOpen {
			t.closed.addReplica(topic, stats)
		}
	}
	t.open = open

	all := trafficCounts{replication: t.closed.replication}
	for stats, topic := range open {
		all.addReplica(topic, stats)
	}
	earlier := t.closed.topics
	t.closed.topics = nil
	for name, counts := range earlier {
		if _, hosted := all.topics[name]; !hosted {
			name = ""
		}
		t.closed.addTopic(name, counts)
		all.addTopic(name, counts)
	}
	return all
}

func (node *Node) listStats() map[*partition.Stats]string {
	open := map[*partition.Stats]string{}
	if node.Replicas != nil {
		node.Replicas.Each(func(r *partition.Replica) { open[r.Stats()] = r.Topic() })
	}
	return open
}

// topics lists the topics that clients have used.
func (node *Node) topics() iter.Seq2[string, metrics.Topic] {
	return func(yield func(string, metrics.Topic) bool) {
		topics := node.tally.read(node.listStats).topics
		maps.DeleteFunc(topics, func(_ string, t metrics.Topic) bool { return t.ProduceRequests+t.FetchRequests == 0 })
		maps.All(topics)(yield)
	}
}

func (node *Node) traffic() metrics.Traffic {
	return node.tally.read(node.listStats).replication
}
