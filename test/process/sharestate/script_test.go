package sharestate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testnode"
)

// session sends script lines to one node. A line is "API GROUP | ROW | ROW", where GROUP "-" is the empty id and
// a row is "TOPIC [PARTITION] [name=number]... [first-last:state:count]...". Each row is a topic entry of its own.
type session struct {
	t       *testing.T
	current *kgo.Broker
	old     *kgo.Broker // speaks version 0
	topics  map[string]uuid.UUID
}

func connect(t *testing.T, n *testnode.Node, topics map[string]uuid.UUID) *session {
	broker := func(version int16) *kgo.Broker {
		versions := kversion.Stable()
		for key := kmsg.InitializeShareGroupState; key <= kmsg.ReadShareGroupStateSummary; key++ {
			versions.SetMaxKeyVersion(int16(key), version)
		}
		return n.Client(t, kgo.MaxVersions(versions)).SeedBrokers()[0]
	}
	return &session{t: t, topics: topics, current: broker(1), old: broker(0)}
}

type row struct {
	topic     uuid.UUID
	empty     bool
	partition int32
	numbers   map[string]int64
	batches   []kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch
}

func (s *session) parseRow(text string) row {
	words := strings.Fields(text)
	r := row{topic: s.topics[words[0]], empty: len(words) == 1, numbers: map[string]int64{}}
	for _, w := range words[1:] {
		var err error
		if name, value, ok := strings.Cut(w, "="); ok {
			r.numbers[name], err = strconv.ParseInt(value, 10, 64)
		} else if strings.Contains(w, ":") {
			var b kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch
			_, err = fmt.Sscanf(w, "%d-%d:%d:%d", &b.FirstOffset, &b.LastOffset, &b.DeliveryState, &b.DeliveryCount)
			r.batches = append(r.batches, b)
		} else {
			_, err = fmt.Sscan(w, &r.partition)
		}
		if err != nil {
			s.t.Fatalf("%q: %v", text, err)
		}
	}
	return r
}

func partitionsOf[P any](r row, p P) []P {
	if r.empty {
		return nil
	}
	return []P{p}
}

func build(api, group string, rows []row) kmsg.Request {
	initialize := &kmsg.InitializeShareGroupStateRequest{GroupID: group}
	read := &kmsg.ReadShareGroupStateRequest{GroupID: group}
	write := &kmsg.WriteShareGroupStateRequest{GroupID: group}
	remove := &kmsg.DeleteShareGroupStateRequest{GroupID: group}
	summary := &kmsg.ReadShareGroupStateSummaryRequest{GroupID: group}
	for _, r := range rows {
		state, leader, start := int32(r.numbers["state"]), int32(r.numbers["leader"]), r.numbers["start"]
		initialize.Topics = append(initialize.Topics, kmsg.InitializeShareGroupStateRequestTopic{TopicID: r.topic, Partitions: partitionsOf(r,
			kmsg.InitializeShareGroupStateRequestTopicPartition{Partition: r.partition, StateEpoch: state, StartOffset: start})})
		read.Topics = append(read.Topics, kmsg.ReadShareGroupStateRequestTopic{TopicID: r.topic, Partitions: partitionsOf(r,
			kmsg.ReadShareGroupStateRequestTopicPartition{Partition: r.partition, LeaderEpoch: leader})})
		write.Topics = append(write.Topics, kmsg.WriteShareGroupStateRequestTopic{TopicID: r.topic, Partitions: partitionsOf(r,
			kmsg.WriteShareGroupStateRequestTopicPartition{
				Partition: r.partition, StateEpoch: state, LeaderEpoch: leader, StartOffset: start,
				DeliveryCompleteCount: int32(r.numbers["complete"]), StateBatches: r.batches,
			})})
		remove.Topics = append(remove.Topics, kmsg.DeleteShareGroupStateRequestTopic{TopicID: r.topic, Partitions: partitionsOf(r,
			kmsg.DeleteShareGroupStateRequestTopicPartition{Partition: r.partition})})
		summary.Topics = append(summary.Topics, kmsg.ReadShareGroupStateSummaryRequestTopic{TopicID: r.topic, Partitions: partitionsOf(r,
			kmsg.ReadShareGroupStateSummaryRequestTopicPartition{Partition: r.partition, LeaderEpoch: leader})})
	}
	return map[string]kmsg.Request{"init": initialize, "read": read, "write": write, "delete": remove, "summary": summary}[api]
}

// send returns the rows of the response, sorted, because Kafka's come in the order of a hash table.
func (s *session) send(line string) string {
	s.t.Helper()
	parts := strings.Split(line, "|")
	head := strings.Fields(parts[0])
	api, old := strings.CutSuffix(head[0], "/v0")
	var rows []row
	for _, text := range parts[1:] {
		rows = append(rows, s.parseRow(text))
	}
	to := s.current
	if old {
		to = s.old
	}
	res, err := to.Request(s.t.Context(), build(api, strings.TrimPrefix(head[1], "-"), rows))
	if err != nil {
		s.t.Fatalf("%s: %v", line, err)
	}
	out := s.describe(res)
	slices.Sort(out)
	return strings.TrimSpace("> " + strings.Join(out, " | "))
}

func (s *session) describe(res kmsg.Response) (out []string) {
	add := func(topic uuid.UUID, partition int32, code int16, message *string, rest string) {
		text := "null"
		if message != nil {
			text = strconv.Quote(*message)
		}
		for name, id := range s.topics {
			if id == topic {
				out = append(out, fmt.Sprintf("%s %d error=%d %s%s", name, partition, code, text, rest))
			}
		}
	}
	switch res := res.(type) {
	case *kmsg.InitializeShareGroupStateResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, "")
			}
		}
	case *kmsg.WriteShareGroupStateResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, "")
			}
		}
	case *kmsg.DeleteShareGroupStateResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, "")
			}
		}
	case *kmsg.ReadShareGroupStateResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				rest := fmt.Appendf(nil, " state=%d start=%d", p.StateEpoch, p.StartOffset)
				for _, b := range p.StateBatches {
					rest = fmt.Appendf(rest, " %d-%d:%d:%d", b.FirstOffset, b.LastOffset, b.DeliveryState, b.DeliveryCount)
				}
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, string(rest))
			}
		}
	case *kmsg.ReadShareGroupStateSummaryResponse:
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				rest := fmt.Sprintf(" state=%d leader=%d start=%d complete=%d", p.StateEpoch, p.LeaderEpoch, p.StartOffset, p.DeliveryCompleteCount)
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, rest)
			}
		}
	}
	return out
}

// run returns a script with the response after each request, in place of the recorded one.
func (s *session) run(script string) string {
	var out strings.Builder
	for line := range strings.Lines(script) {
		if strings.HasPrefix(line, ">") {
			continue
		}
		out.WriteString(line)
		if text := strings.TrimSpace(line); text != "" && text[0] != '#' {
			out.WriteString(s.send(text) + "\n")
		}
	}
	return out.String()
}
