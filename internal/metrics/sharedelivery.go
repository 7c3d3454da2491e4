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
}

// SharePartition is a partition as one share group consumes it.
type SharePartition struct {
	Group     string
	Topic     string
	Partition int32
	InFlight  int64
	Ranges    int64
	Expired   int64
}

const (
	shareSessionPrefix    = "kafka_server_sharesessioncache_"
	sharePartitionPrefix  = "kafka_server_sharepartitionmetrics_"
	shareAcknowledgements = "kafka_server_sharegroupmetrics_recordacknowledgements_total"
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
		writeColumns(w, f().Partitions, func(l labelSet, p *SharePartition) labelSet {
			return appendPartition(appendLabel(l, "group", p.Group), p.Topic, p.Partition)
		}, sharePartitionColumns)
	})
}
