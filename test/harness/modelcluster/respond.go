package modelcluster

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// allOperations is the set of rights that every client has.
const allOperations = 1<<(kmsg.ACLOperationAlterConfigs+1) - 1

// respond gives an empty response to the requests that have nothing to do with moves.
func (s *State) respond(b *broker, request kmsg.Request) kmsg.Response {
	var res any
	switch req := request.(type) {
	case *kmsg.ApiVersionsRequest:
		res = listVersions()
	case *kmsg.DescribeClusterRequest:
		res = s.describeCluster(b, req)
	case *kmsg.MetadataRequest:
		res = s.describeTopics(b, req)
	case *kmsg.DescribeACLsRequest:
		res = &kmsg.DescribeACLsResponse{ErrorCode: kerr.SecurityDisabled.Code}
	case *kmsg.DescribeConfigsRequest:
		res = s.describeConfigs(req)
	case *kmsg.DescribeLogDirsRequest:
		res = s.describeDirs(b, req)
	case *kmsg.AlterReplicaLogDirsRequest:
		res = s.alterDirs(b, req)
	case *kmsg.IncrementalAlterConfigsRequest:
		res = s.apply(s.core.IncrementalAlterConfigs(s.step(), req))
	case *kmsg.ListPartitionReassignmentsRequest:
		res = s.apply(s.core.ListPartitionReassignments(s.step(), req))
	case *kmsg.AlterPartitionAssignmentsRequest:
		res = s.apply(s.core.AlterPartitionReassignments(s.step(), req))
	case *kmsg.ElectLeadersRequest:
		res = s.apply(s.core.ElectLeaders(s.step(), req))
	default:
		res = req.ResponseKind()
	}
	response := res.(kmsg.Response)
	response.SetVersion(request.GetVersion())
	return response
}

func listVersions() *kmsg.ApiVersionsResponse {
	res := kmsg.NewPtrApiVersionsResponse()
	for key := range kmsg.DescribeCluster.Int16() + 1 {
		newest := min(kmsg.RequestForKey(key).MaxVersion(), 9)
		res.ApiKeys = append(res.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: newest})
	}
	return res
}

func (s *State) describeCluster(asked *broker, req *kmsg.DescribeClusterRequest) *kmsg.DescribeClusterResponse {
	res := kmsg.NewPtrDescribeClusterResponse()
	res.ClusterID, res.ControllerID, res.ClusterAuthorizedOperations = clusterID, asked.id, allOperations
	for _, b := range s.brokers {
		if !b.isDown || req.IncludeFencedBrokers {
			row := kmsg.DescribeClusterResponseBroker{NodeID: b.id, Host: "127.0.0.1", Port: b.port, IsFenced: b.isDown}
			res.Brokers = append(res.Brokers, row)
		}
	}
	return res
}

func (s *State) describeTopics(asked *broker, req *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	res := kmsg.NewPtrMetadataResponse()
	res.ClusterID, res.ControllerID = new(clusterID), asked.id
	for _, b := range s.brokers {
		if !b.isDown {
			listed := kmsg.MetadataResponseBroker{NodeID: b.id, Host: "127.0.0.1", Port: b.port}
			res.Brokers = append(res.Brokers, listed)
		}
	}
	topics := req.Topics
	if topics == nil {
		for t := range s.Image.Topics() {
			topics = append(topics, kmsg.MetadataRequestTopic{Topic: &t.Name})
		}
	}
	for _, named := range topics {
		row := kmsg.MetadataResponseTopic{Topic: named.Topic, AuthorizedOperations: allOperations}
		if t, exists := s.Image.Topic(*named.Topic); exists {
			for i, p := range t.Partitions() {
				partition := kmsg.MetadataResponseTopicPartition{
					Partition: i, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR,
				}
				row.Partitions = append(row.Partitions, partition)
			}
		} else {
			row.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		res.Topics = append(res.Topics, row)
	}
	return res
}

func (s *State) describeConfigs(req *kmsg.DescribeConfigsRequest) *kmsg.DescribeConfigsResponse {
	res := kmsg.NewPtrDescribeConfigsResponse()
	for _, r := range req.Resources {
		row := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		var entries []config.Entry
		switch _, exists := s.Image.Topic(r.ResourceName); {
		case r.ResourceType == kmsg.ConfigResourceTypeBroker:
			entries = s.describeBroker(r.ResourceName, r.ConfigNames)
		case exists:
			entries = s.describeTopic(r.ResourceName, r.ConfigNames)
		default:
			row.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		for _, e := range entries {
			entry := kmsg.DescribeConfigsResponseResourceConfig{
				Name: e.Name, Value: e.Value, Source: kmsg.ConfigSource(e.Source),
			}
			row.Configs = append(row.Configs, entry)
		}
		res.Resources = append(res.Resources, row)
	}
	return res
}

// describeBroker leaves out the hundreds of keys that nobody has set, except the one whose absence means something.
func (s *State) describeBroker(name string, keys []string) []config.Entry {
	defaults := s.Image.Configs(image.ResourceBroker, "")
	var entries []config.Entry
	add := func(values map[string]string, source kmsg.ConfigSource) {
		for key, value := range values {
			if !slices.ContainsFunc(entries, func(e config.Entry) bool { return e.Name == key }) {
				entries = append(entries, config.Entry{Name: key, Value: &value, Source: int8(source)})
			}
		}
	}
	if name != "" {
		add(s.Image.Configs(image.ResourceBroker, name), kmsg.ConfigSourceDynamicBrokerConfig)
		add(map[string]string{"cordoned.log.dirs": ""}, kmsg.ConfigSourceDefaultConfig)
	}
	add(defaults, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	return keepKeys(entries, keys)
}

func (s *State) describeTopic(name string, keys []string) []config.Entry {
	return keepKeys(s.effective.DescribeTopic(s.Image.Configs(image.ResourceTopic, name)), keys)
}

// keepKeys keeps all entries for nil.
func keepKeys(entries []config.Entry, keys []string) []config.Entry {
	return slices.DeleteFunc(entries, func(e config.Entry) bool {
		return keys != nil && !slices.Contains(keys, e.Name)
	})
}
