package metrics

import (
	"context"
	"iter"

	"weir/internal/common/base/tally"
)

// Log is one replica on this broker (Kafka's Log and Partition).
type Log struct {
	Topic       string
	Partition   int32
	Leads       bool
	Replicas    int32 // this and the next two only with Leads
	InSync      int32
	MinISR      int32
	Size        int64
	StartOffset int64
	EndOffset   int64
	Num         int64 // segments

	UnderReplicated bool // only with Leads
}

var logColumns = []column[Log]{
	{"kafka_log_log_size", "Bytes of the replica on disk.", func(l *Log) int64 { return l.Size }},
	{"kafka_log_log_logstartoffset", "First offset of the replica.", func(l *Log) int64 { return l.StartOffset }},
	{"kafka_log_log_logendoffset", "Next offset of the replica.", func(l *Log) int64 { return l.EndOffset }},
	{"kafka_log_log_numlogsegments", "Segments of the replica.", func(l *Log) int64 { return l.Num }},
	{"kafka_cluster_partition_replicascount", "Replicas of a partition; on its leader.",
		onLeader(func(l *Log) int64 { return int64(l.Replicas) })},
	{"kafka_cluster_partition_insyncreplicascount", "In-sync replicas of a partition; on its leader.",
		onLeader(func(l *Log) int64 { return int64(l.InSync) })},
	{"kafka_cluster_partition_underreplicated", "1 while the ISR is smaller than the replicas, less those being added; on the leader.",
		onLeader(func(l *Log) int64 { return int64(tally.OneIf(l.UnderReplicated)) })},
	{"kafka_cluster_partition_atminisr", "1 while the ISR is exactly min.insync.replicas; on the leader.",
		onLeader(func(l *Log) int64 { return int64(tally.OneIf(l.InSync == l.MinISR)) })},
	{"kafka_cluster_partition_underminisr", "1 while the ISR is smaller than min.insync.replicas; on the leader.",
		onLeader(func(l *Log) int64 { return int64(tally.OneIf(l.InSync < l.MinISR)) })},
}

func onLeader(value func(*Log) int64) func(*Log) int64 {
	return func(l *Log) int64 {
		if !l.Leads {
			return Unknown
		}
		return value(l)
	}
}

func streamLogs(logs iter.Seq[Log]) stream {
	return func(_ context.Context, w *seriesWriter) {
		var rows []Log
		for l := range logs {
			rows = append(rows, l)
		}
		writeColumns(w, rows, func(line labelSet, l *Log) labelSet { return appendPartition(line, l.Topic, l.Partition) }, logColumns)
	}
}

type namedTopic struct {
	name string
	Topic
}

func topicColumn(name, help string, value func(*namedTopic) int64) column[namedTopic] {
	return column[namedTopic]{"kafka_server_brokertopicmetrics_" + name + "_total", help + "; topic is empty for the sum.", value}
}

var topicColumns = []column[namedTopic]{
	topicColumn("messagesin", "Records produced", func(t *namedTopic) int64 { return t.MessagesIn }),
	topicColumn("bytesin", "Bytes produced", func(t *namedTopic) int64 { return t.BytesIn }),
	topicColumn("bytesout", "Bytes fetched by consumers", func(t *namedTopic) int64 { return t.BytesOut }),
	topicColumn("bytesrejected", "Not counted, always 0", func(t *namedTopic) int64 { return t.BytesRejected }),
	topicColumn("totalproducerequests", "Produce requests", func(t *namedTopic) int64 { return t.ProduceRequests }),
	topicColumn("totalfetchrequests", "Fetch requests of consumers", func(t *namedTopic) int64 { return t.FetchRequests }),
	topicColumn("failedproducerequests", "Produce requests that failed", func(t *namedTopic) int64 { return t.FailedProduceRequests }),
	topicColumn("failedfetchrequests", "Fetch requests of consumers that failed", func(t *namedTopic) int64 { return t.FailedFetchRequests }),
	topicColumn("producemessageconversions", "Conversions from an old format", func(t *namedTopic) int64 { return t.ProduceConversions }),
	topicColumn("fetchmessageconversions", "Conversions to an old format", func(t *namedTopic) int64 { return t.FetchConversions }),
}

// streamTopics writes each topic and, under the empty name, their sum: JMX has an object without a topic for it, and to
// Prometheus an empty label is none.
func streamTopics(topics iter.Seq2[string, Topic]) stream {
	return func(_ context.Context, w *seriesWriter) {
		var rows []namedTopic
		var sum Topic
		for name, t := range topics {
			sum.Add(t)
			if name != "" {
				rows = append(rows, namedTopic{name, t})
			}
		}
		label := func(line labelSet, t *namedTopic) labelSet { return appendLabel(line, "topic", t.name) }
		writeColumns(w, append(rows, namedTopic{"", sum}), label, topicColumns)
	}
}
