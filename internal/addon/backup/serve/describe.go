package serve

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// nodes is how many brokers the server claims to be. A link fetches from each of them in parallel.
const nodes = 4

func (s *Server) describe(req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.ApiVersionsRequest:
		return listVersions(req), nil
	case *kmsg.MetadataRequest:
		return s.describeCluster(req), nil
	case *kmsg.ListOffsetsRequest:
		return s.listOffsets(req), nil
	case *kmsg.DescribeConfigsRequest:
		return withholdConfigs(req), nil
	}
	return nil, fmt.Errorf("%s is not served", kmsg.NameForKey(req.Key()))
}

// listVersions insists on topic ids and leader epochs. Without them a link repeats its last batch in every fetch.
func listVersions(req *kmsg.ApiVersionsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
	resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{
		{ApiKey: kmsg.Fetch.Int16(), MinVersion: 13, MaxVersion: 13},
		{ApiKey: kmsg.ListOffsets.Int16(), MinVersion: 1, MaxVersion: 7},
		{ApiKey: kmsg.Metadata.Int16(), MinVersion: 10, MaxVersion: 12},
		{ApiKey: kmsg.ApiVersions.Int16(), MaxVersion: 4},
		{ApiKey: kmsg.DescribeConfigs.Int16(), MinVersion: 1, MaxVersion: 4},
	}
	return resp
}

func (s *Server) describeCluster(req *kmsg.MetadataRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	resp.ClusterID = &s.o.ClusterID
	for id := range int32(nodes) {
		resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: s.o.Host, Port: s.o.Port})
	}
	if req.Topics == nil {
		for name := range s.topics {
			resp.Topics = append(resp.Topics, s.describeTopic(name))
		}
	}
	for _, t := range req.Topics {
		if t.Topic != nil {
			resp.Topics = append(resp.Topics, s.describeTopic(*t.Topic))
		}
	}
	return resp
}

func (s *Server) describeTopic(name string) kmsg.MetadataResponseTopic {
	t := s.topics[name]
	if t == nil {
		return kmsg.MetadataResponseTopic{Topic: &name, ErrorCode: kerr.UnknownTopicOrPartition.Code}
	}
	row := kmsg.MetadataResponseTopic{Topic: &name, TopicID: t.ID}
	for _, l := range t.Logs {
		// A distant link spreads its connections by the same sum, so that the two numbers do not multiply.
		leader := (int32(t.ID[15]) + l.Partition) % nodes
		row.Partitions = append(row.Partitions, kmsg.MetadataResponseTopicPartition{
			Partition: l.Partition, Leader: leader, LeaderEpoch: l.MaxLeaderEpoch,
			Replicas: []int32{leader}, ISR: []int32{leader},
		})
	}
	return row
}

func (s *Server) listOffsets(req *kmsg.ListOffsetsRequest) kmsg.Response {
	const latest, earliest = -1, -2
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, asked := range req.Topics {
		t := s.topics[asked.Topic]
		topic := kmsg.ListOffsetsResponseTopic{Topic: asked.Topic}
		for _, p := range asked.Partitions {
			row := kmsg.NewListOffsetsResponseTopicPartition()
			row.Partition = p.Partition
			switch {
			case t == nil || p.Partition < 0 || int(p.Partition) >= len(t.Logs):
				row.ErrorCode = kerr.UnknownTopicOrPartition.Code
			case p.Timestamp == earliest:
				row.Offset = t.Logs[p.Partition].Start
			case p.Timestamp == latest:
				row.Offset = t.Logs[p.Partition].RestoredEnd()
			default:
				row.ErrorCode = kerr.InvalidRequest.Code
			}
			topic.Partitions = append(topic.Partitions, row)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// withholdConfigs responds as for topics that are still being created. The link then neither creates nor configures
// them, and leaves that to the restore, which knows their replica counts and all their configs.
func withholdConfigs(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	for _, r := range req.Resources {
		resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{
			ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: kerr.UnknownTopicOrPartition.Code,
		})
	}
	return resp
}
