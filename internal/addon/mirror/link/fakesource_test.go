package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/protocol/uuid"
)

type sourceTopic struct {
	id         uuid.UUID
	partitions int
	end        int64 // of each partition
	retention  string
	minISR     string
	denied     bool
	isHidden   bool // from the metadata
	deniesRead bool
}

type sourceGroup struct {
	protocol           string
	offsets            map[string]int64 // of each topic's partition 0
	unstable, unlisted bool
	err                *kerr.Error
}

// fakeSource is a cluster of one broker, and a connection to it.
type fakeSource struct {
	mu       sync.Mutex
	old      bool // answers as Kafka 1.0 does
	down     bool
	topics   map[string]*sourceTopic
	groups   map[string]*sourceGroup
	acls     kmsg.DescribeACLsResponse
	listErr  int16
	requests int
	// hides is set if the link may describe only the groups that exist.
	hides bool
	// after is called when a response is ready, before the link gets it.
	after func(kmsg.Request)
	// peers are further brokers by address, each with its own view. brokers is what this one lists, if not only itself as
	// broker 7, and coordinator is whom it names then.
	peers       map[string]*fakeSource
	brokers     []int32
	coordinator int32
}

func (s *fakeSource) dial(_ context.Context, to source.Endpoint) (source.Conn, error) {
	return cmp.Or(s.peers[to.Address], s), nil
}

func (s *fakeSource) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *fakeSource) MaxVersion(kmsg.Key) int16 { return 6 }

func (s *fakeSource) Close() {}

func (s *fakeSource) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	s.mu.Lock()
	res, err := s.respond(req)
	after := s.after
	s.mu.Unlock()
	if after != nil {
		after(req)
	}
	return res, err
}

func (s *fakeSource) respond(req kmsg.Request) (kmsg.Response, error) {
	if s.requests++; s.down {
		return nil, errors.New("connection refused")
	}
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		return s.metadata(req), nil
	case *kmsg.DescribeConfigsRequest:
		return s.configs(req), nil
	case *kmsg.FetchRequest:
		p := kmsg.FetchResponseTopicPartition{ErrorCode: kerr.UnknownTopicOrPartition.Code}
		if s.topics[req.Topics[0].Topic].deniesRead {
			p.ErrorCode = kerr.TopicAuthorizationFailed.Code
		}
		row := kmsg.FetchResponseTopic{Topic: req.Topics[0].Topic, Partitions: []kmsg.FetchResponseTopicPartition{p}}
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{row}}, nil
	case *kmsg.ListGroupsRequest:
		res := &kmsg.ListGroupsResponse{ErrorCode: s.listErr}
		for name, g := range s.groups {
			if !g.unlisted {
				res.Groups = append(res.Groups, kmsg.ListGroupsResponseGroup{Group: name, ProtocolType: g.protocol})
			}
		}
		return res, nil
	case *kmsg.FindCoordinatorRequest:
		return &kmsg.FindCoordinatorResponse{NodeID: cmp.Or(s.coordinator, 7)}, nil
	case *kmsg.OffsetFetchRequest:
		return s.offsets(req), nil
	case *kmsg.DescribeShareGroupOffsetsRequest:
		res := &kmsg.DescribeShareGroupOffsetsResponse{}
		for _, q := range req.Groups {
			row := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: q.GroupID}
			for topic, offset := range s.group(q.GroupID).offsets {
				row.Topics = append(row.Topics, shareTopic(topic, uuid.Zero, offset))
			}
			res.Groups = append(res.Groups, row)
		}
		return res, nil
	case *kmsg.ListOffsetsRequest:
		res := &kmsg.ListOffsetsResponse{}
		for _, t := range req.Topics {
			row := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				row.Partitions = append(row.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: s.topics[t.Topic].end})
			}
			res.Topics = append(res.Topics, row)
		}
		return res, nil
	case *kmsg.DescribeACLsRequest:
		return new(s.acls), nil
	}
	panic("the link sent the source " + kmsg.NameForKey(req.Key()))
}

func (s *fakeSource) metadata(req *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	if req.AllowAutoTopicCreation {
		panic("the link may create a topic at the source")
	}
	res := &kmsg.MetadataResponse{ClusterID: new("far"), Brokers: []kmsg.MetadataResponseBroker{{NodeID: 7, Host: "source", Port: 9092}}}
	if s.brokers != nil {
		res.Brokers = nil
	}
	for _, id := range s.brokers {
		res.Brokers = append(res.Brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: fmt.Sprint("source", id), Port: 9092})
	}
	for _, name := range slices.Sorted(maps.Keys(s.topics)) {
		if s.topics[name].isHidden {
			continue
		}
		row := kmsg.MetadataResponseTopic{Topic: &name}
		if !s.old {
			row.TopicID = s.topics[name].id
		}
		for p := range s.topics[name].partitions {
			row.Partitions = append(row.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(p), Leader: 7, Replicas: []int32{7, 8, 9}})
		}
		res.Topics = append(res.Topics, row)
	}
	return res
}

func (s *fakeSource) configs(req *kmsg.DescribeConfigsRequest) *kmsg.DescribeConfigsResponse {
	res := &kmsg.DescribeConfigsResponse{}
	for _, q := range req.Resources {
		row := kmsg.DescribeConfigsResponseResource{ResourceName: q.ResourceName}
		if t := s.topics[q.ResourceName]; t.denied {
			row.ErrorCode = kerr.TopicAuthorizationFailed.Code
		} else {
			row.Configs = []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: "cleanup.policy", Value: new("delete"), IsDefault: true}, {Name: "retention.ms", Value: new(t.retention), IsDefault: true},
				{Name: "min.insync.replicas", Value: new(t.minISR)},
			}
		}
		res.Resources = append(res.Resources, row)
	}
	return res
}

func (s *fakeSource) group(name string) *sourceGroup {
	switch {
	case s.groups[name] != nil:
		return s.groups[name]
	case s.hides:
		return &sourceGroup{err: kerr.GroupAuthorizationFailed}
	}
	return &sourceGroup{}
}

func (s *fakeSource) offsets(req *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	if s.old {
		res := &kmsg.OffsetFetchResponse{Version: 3}
		for topic, offset := range s.group(req.Group).offsets {
			res.Topics = append(res.Topics, kmsg.OffsetFetchResponseTopic{Topic: topic, Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: offset}}})
		}
		return res
	}
	res := &kmsg.OffsetFetchResponse{Version: req.Version}
	for _, q := range req.Groups {
		g, row := s.group(q.Group), kmsg.OffsetFetchResponseGroup{Group: q.Group}
		if g.err != nil {
			row.ErrorCode = g.err.Code
		}
		for topic, offset := range g.offsets {
			p := kmsg.OffsetFetchResponseGroupTopicPartition{Offset: offset, LeaderEpoch: 99, Metadata: new("note")}
			if g.unstable && req.RequireStable {
				p.Offset, p.ErrorCode = -1, kerr.UnstableOffsetCommit.Code
			}
			row.Topics = append(row.Topics, kmsg.OffsetFetchResponseGroupTopic{Topic: topic, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{p}})
		}
		res.Groups = append(res.Groups, row)
	}
	return res
}

func shareTopic(name string, id uuid.UUID, offset int64) kmsg.DescribeShareGroupOffsetsResponseGroupTopic {
	return kmsg.DescribeShareGroupOffsetsResponseGroupTopic{
		Topic: name, TopicID: id, Partitions: []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{{StartOffset: offset}},
	}
}
