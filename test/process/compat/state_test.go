package compat

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// facts are lines of a file in testdata.
type facts []string

func (f *facts) addf(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

// state returns what clients can see of the node's durable state.
func (s *session) state() []string {
	lines := slices.Concat(s.topicState(), s.groupState(), s.transactionState())
	if s.cluster.extended() {
		lines = slices.Concat(lines, s.accessState(), s.tokenState(), s.shareState(), s.streamsState())
	}
	if s.cluster.hasFormat3() {
		lines = append(lines, s.levelState()...)
	}
	if s.cluster.layout == zooKeeperEra {
		lines = append(lines, s.znodeState()...)
	}
	slices.Sort(lines)
	return lines
}

func (s *session) levelState() (f facts) {
	versions, err := s.admin.ApiVersions(s.t.Context())
	check(s.t, err, versions[s.node.ID].Err)
	broker := versions[s.node.ID]
	for _, feature := range broker.Raw().FinalizedFeatures {
		f.addf("level %s=%d", feature.Name, feature.MaxVersionLevel)
	}
	return f
}

func (s *session) topicState() (f facts) {
	t, ctx := s.t, s.t.Context()
	topics, err := s.admin.ListTopicsWithInternal(ctx)
	check(t, err, topics.Error())
	configs, err := s.admin.DescribeTopicConfigs(ctx, topics.Names()...)
	check(t, err)
	brokerConfigs, err := s.admin.DescribeBrokerConfigs(ctx)
	check(t, err)
	f.addConfigs(configs, kmsg.ConfigSourceDynamicTopicConfig)
	f.addConfigs(brokerConfigs, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	for name, topic := range topics {
		f.addf("topic %s id=%s partitions=%d", name, topic.ID, len(topic.Partitions))
		if topic.IsInternal {
			continue // compared through the coordinators
		}
		starts, err := s.admin.ListStartOffsets(ctx, name)
		check(t, err, starts.Error())
		stable, err := s.admin.ListCommittedOffsets(ctx, name)
		check(t, err, stable.Error())
		ends, err := s.admin.ListEndOffsets(ctx, name)
		check(t, err, ends.Error())
		for p := range topic.Partitions {
			f.addf("partition %s-%d start=%d stable=%d end=%d committed-records=%d", name, p,
				starts[name][p].Offset, stable[name][p].Offset, ends[name][p].Offset, len(s.read(name, p, readCommitted)))
			for _, r := range s.read(name, p, readUncommitted) {
				f.addRecord(name, p, r)
			}
		}
	}
	return f
}

func (f *facts) addRecord(topic string, partition int32, r *kgo.Record) {
	f.addf("record %s-%d@%02d key=%s crc=%08x null=%t headers=%s time=%d codec=%d epoch=%d producer=%d", topic, partition, r.Offset, r.Key,
		crc32.ChecksumIEEE(r.Value), r.Value == nil, r.Headers, r.Timestamp.UnixMilli(), r.Attrs.CompressionType(), r.LeaderEpoch, r.ProducerID)
}

func (f *facts) addConfigs(resources kadm.ResourceConfigs, source kmsg.ConfigSource) {
	for _, resource := range resources {
		for _, c := range resource.Configs {
			if c.Source == source {
				f.addf("config %q %s=%s", resource.Name, c.Key, c.MaybeValue())
			}
		}
	}
}

// listCommitted leaves out the starts that a coordinator stores in empty partitions some time after it has loaded a
// group. No fixture has committed the offset 0.
func listCommitted(offsets kadm.OffsetResponses) []kadm.OffsetResponse {
	return slices.DeleteFunc(offsets.Sorted(), func(o kadm.OffsetResponse) bool { return o.At == 0 })
}

func (s *session) offsetState(groups ...string) (f facts) {
	t, ctx := s.t, s.t.Context()
	for _, group := range groups {
		offsets, err := s.admin.FetchOffsets(ctx, group)
		check(t, err, offsets.Error())
		for _, o := range listCommitted(offsets) {
			f.addf("offset %s %s-%d@%d metadata=%s", group, o.Topic, o.Partition, o.At, o.Metadata)
		}
	}
	return f
}

func (s *session) groupState() facts {
	t, ctx := s.t, s.t.Context()
	f := s.offsetState("classic", "consumer", "empty")
	classic, err := s.admin.DescribeGroups(ctx, "classic", "empty")
	check(t, err, classic.Error())
	for name, g := range classic {
		f.addf("group %s state=%s protocol=%s assigned=%v", name, g.State, g.Protocol, g.AssignedPartitions().Sorted())
		for _, m := range g.Members {
			f.addf("member %s %s static=%t", name, m.MemberID, m.InstanceID != nil)
		}
	}
	consumer, err := s.admin.DescribeConsumerGroups(ctx, "consumer")
	check(t, err, consumer.Error())
	for name, g := range consumer {
		f.addf("group %s state=%s epoch=%d assignor=%s", name, g.State, g.Epoch, g.AssignorName)
		for _, m := range g.Members {
			f.addf("member %s %s epoch=%d topics=%v assigned=%v", name, m.MemberID, m.MemberEpoch, m.SubscribedTopics, m.Assignment.Sorted())
		}
	}
	return f
}

// znodeState reads the tree through the stored chroot.
func (s *session) znodeState() (f facts) {
	for _, command := range []string{
		"ls /", "ls " + chroot + "/brokers/topics", "get " + chroot + "/cluster/id", "get " + chroot + "/config/topics/events",
	} {
		args := append([]string{"zookeeper-shell", "127.0.0.1:" + s.cluster.controller.Prop("clientPort")}, strings.Fields(command)...)
		out := strings.TrimSpace(mustRun(s.t, s.cluster.binary, args...))
		f.addf("znode %s: %s", command, out[strings.LastIndex(out, "\n")+1:])
	}
	return f
}

func (s *session) transactionState() (f facts) {
	transactions, err := s.admin.DescribeTransactions(s.t.Context(), "aborted", "committed", "open")
	check(s.t, err)
	for id, x := range transactions {
		check(s.t, x.Err)
		f.addf("transaction %s state=%s producer=%d epoch=%d start=%d partitions=%v",
			id, x.State, x.ProducerID, x.ProducerEpoch, x.StartTimestamp, x.Topics.Sorted())
	}
	return f
}
