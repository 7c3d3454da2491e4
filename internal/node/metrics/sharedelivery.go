package metrics

import "context"

// ShareDelivery is what the leader of share partitions knows.
type ShareDelivery struct {
	Sessions          int64
	SessionPartitions int64
	Evictions         int64
	Accepted          int64
	Released          int64
	Rejected          int64
	Renewed           int64
	FailedLoads       int64
	FailedWrites      int64
	Exhausted         int64
	Partitions        []SharePartition
	Queues            []DeadLetterQueue
}

// DeadLetterQueue is what a broker has sent to a share group's dead-letter queue.
type DeadLetterQueue struct {
	Group    string
	Records  int64
	Requests int64
	Failures int64
}

// SharePartition is a partition as one share group consumes it.
type SharePartition struct {
	Group     string
	Topic     string
	Partition int32
	InFlight  int64
	Ranges    int64
	Expired   int64
	Letters   int64
}

const (
	shareSessionPrefix    = "kafka_server_sharesessioncache_"
	sharePartitionPrefix  = "kafka_server_sharepartitionmetrics_"
	shareAcknowledgements = "kafka_server_sharegroupmetrics_recordacknowledgements_total"
	deadLetterPrefix      = "kafka_server_sharegroupmetrics_deadletterqueue"
	shareStateFailures    = "weir_share_partition_state_failures_total"
	shareExhausted        = "weir_share_delivery_limit_records_total"
)

var shareDeliveryTable = [...]desc{
	{shareSessionPrefix + "sharesessionscount", "Share sessions.", noLabels},
	{shareSessionPrefix + "sharepartitionscount", "Partitions in all share sessions.", noLabels},
	{shareSessionPrefix + "sharesessionevictions_total", "Share sessions that ended with their connection.", noLabels},
	{shareAcknowledgements, "Records that members of share groups acknowledged.", []string{"ackType"}},
	{shareStateFailures, "Reads and writes of a share partition's state that failed.", []string{"operation"}},
	{shareExhausted, "Records that share groups gave up at their delivery limit.", noLabels},
}

var sharePartitionColumns = []column[SharePartition]{
	{sharePartitionPrefix + "inflightmessagecount", "Offsets from the start offset to the highest one delivered.",
		func(p *SharePartition) int64 { return p.InFlight }},
	{sharePartitionPrefix + "inflightbatchcount", "Ranges of in-flight offsets with the same state.",
		func(p *SharePartition) int64 { return p.Ranges }},
	{sharePartitionPrefix + "acquisitionlocktimeout_total", "Records whose lock expired.",
		func(p *SharePartition) int64 { return p.Expired }},
	{"weir_share_dead_letters_waiting", "Records that wait to be written to the dead-letter queue.",
		func(p *SharePartition) int64 { return p.Letters }},
}

var deadLetterColumns = []column[DeadLetterQueue]{
	{deadLetterPrefix + "recordcount_total", "Records written to the dead-letter queue.",
		func(q *DeadLetterQueue) int64 { return q.Records }},
	{deadLetterPrefix + "totalproducerequests_total", "Produce requests to the dead-letter queue.",
		func(q *DeadLetterQueue) int64 { return q.Requests }},
	{deadLetterPrefix + "failedproducerequests_total", "Produce requests to the dead-letter queue that failed.",
		func(q *DeadLetterQueue) int64 { return q.Failures }},
}

// RegisterShareDelivery shows share sessions and share partitions. It is called once; f, at every scrape, must not block.
func (r *Registry) RegisterShareDelivery(f func() ShareDelivery) {
	r.show(shareDeliveryTable[:], func(e emitter) {
		s := f()
		e.gauge(shareSessionPrefix+"sharesessionscount", s.Sessions)
		e.gauge(shareSessionPrefix+"sharepartitionscount", s.SessionPartitions)
		e.counter(shareSessionPrefix+"sharesessionevictions_total", s.Evictions)
		e.counter(shareAcknowledgements, s.Accepted, "accept")
		e.counter(shareAcknowledgements, s.Released, "release")
		e.counter(shareAcknowledgements, s.Rejected, "reject")
		e.counter(shareAcknowledgements, s.Renewed, "renew")
		e.counter(shareStateFailures, s.FailedLoads, "read")
		e.counter(shareStateFailures, s.FailedWrites, "write")
		e.counter(shareExhausted, s.Exhausted)
	})
	r.streams = append(r.streams, func(_ context.Context, w *seriesWriter) {
		s := f()
		writeColumns(w, s.Queues, func(l labelSet, q *DeadLetterQueue) labelSet { return appendLabel(l, "group", q.Group) }, deadLetterColumns)
		writeColumns(w, s.Partitions, func(l labelSet, p *SharePartition) labelSet {
			return appendPartition(appendLabel(l, "group", p.Group), p.Topic, p.Partition)
		}, sharePartitionColumns)
	})
}
