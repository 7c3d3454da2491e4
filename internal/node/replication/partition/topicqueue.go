package partition

// topicQueue holds replicas that wait for a disk. Their topics take turns, so a topic with one waiting partition does
// not wait behind the thousands of another. The zero value is ready.
type topicQueue struct {
	turns   []string // the topics with waiting replicas; the first is next
	waiting map[string][]*Replica
}

// markerTurn is the key under which the logs with an unsynced transaction marker wait. They take their turns like one
// more topic, so a marker does not wait behind all the partitions of its own.
const markerTurn = ""

func (q *topicQueue) push(r *Replica) {
	topic := r.topic
	if r.Log().AwaitsMarkerSync() {
		topic = markerTurn
	}
	if q.waiting == nil {
		q.waiting = map[string][]*Replica{}
	}
	if len(q.waiting[topic]) == 0 {
		q.turns = append(q.turns, topic)
	}
	q.waiting[topic] = append(q.waiting[topic], r)
}

// pop returns nil if the queue is empty.
func (q *topicQueue) pop() *Replica {
	if len(q.turns) == 0 {
		return nil
	}
	topic := q.turns[0]
	q.turns = q.turns[1:]
	waiting := q.waiting[topic]
	r := waiting[0]
	waiting[0] = nil
	if len(waiting) == 1 {
		delete(q.waiting, topic)
		return r
	}
	q.waiting[topic], q.turns = waiting[1:], append(q.turns, topic)
	return r
}

// interleaveTopics reorders replicas in place, as a topicQueue would return them.
func interleaveTopics(replicas []*Replica) []*Replica {
	var q topicQueue
	for _, r := range replicas {
		q.push(r)
	}
	for i := range replicas {
		replicas[i] = q.pop()
	}
	return replicas
}
