package fakecluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
)

// respond returns nil to hang up.
func (c *Cluster) respond(broker int32, req kmsg.Request) kmsg.Response {
	s, response := &c.state, req.ResponseKind()
	if s.Before != nil {
		s.Before(req)
	}
	isOwn := req.Key() == kmsg.DescribeConfigs.Int16() || req.Key() == kmsg.DescribeLogDirs.Int16()
	if isOwn && slices.Contains(s.Sick, broker) {
		return nil
	}
	switch res := response.(type) {
	case *kmsg.ApiVersionsResponse:
		for key := range kmsg.DescribeCluster.Int16() + 1 {
			newest := min(kmsg.RequestForKey(key).MaxVersion(), 9)
			if s.OldKafka && key == kmsg.ApiVersions.Int16() {
				newest = 3
			}
			res.ApiKeys = append(res.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: newest})
		}
	case *kmsg.DescribeClusterResponse:
		res.ControllerID, res.ClusterAuthorizedOperations = 1, s.listOperations("")
		for i, port := range c.ports {
			id := int32(i + 1)
			res.Brokers = append(res.Brokers, kmsg.DescribeClusterResponseBroker{
				NodeID: id, Host: "127.0.0.1", Port: port, IsFenced: slices.Contains(s.Fenced, id),
				Rack: new(fmt.Sprint(id % 2)),
			})
		}
	case *kmsg.MetadataResponse:
		res.ControllerID, res.Topics = 1, s.describeTopics(req.(*kmsg.MetadataRequest))
		for i, port := range c.ports {
			b := kmsg.MetadataResponseBroker{NodeID: int32(i + 1), Host: "127.0.0.1", Port: port}
			res.Brokers = append(res.Brokers, b)
		}
	case *kmsg.DescribeACLsResponse:
		res.ErrorCode = kerr.SecurityDisabled.Code
	case *kmsg.DescribeConfigsResponse:
		for _, r := range req.(*kmsg.DescribeConfigsRequest).Resources {
			res.Resources = append(res.Resources, s.describeConfigs(r))
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, r := range req.(*kmsg.IncrementalAlterConfigsRequest).Resources {
			res.Resources = append(res.Resources, kmsg.IncrementalAlterConfigsResponseResource{
				ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: s.alterConfigs(r),
			})
		}
	case *kmsg.DescribeLogDirsResponse:
		res.Dirs = s.describeDirs(broker)
	case *kmsg.AlterReplicaLogDirsResponse:
		for _, dir := range req.(*kmsg.AlterReplicaLogDirsRequest).Dirs {
			for _, t := range dir.Topics {
				s.moveToDir(broker, t.Topic, dir.Dir)
			}
		}
		success := []kmsg.AlterReplicaLogDirsResponseTopicPartition{{}}
		res.Topics = []kmsg.AlterReplicaLogDirsResponseTopic{{Partitions: success}}
	case *kmsg.ListPartitionReassignmentsResponse:
		res.Topics = s.listMoves()
	case *kmsg.AlterPartitionAssignmentsResponse:
		res.ErrorCode = s.reassign(req.(*kmsg.AlterPartitionAssignmentsRequest))
	case *kmsg.ElectLeadersResponse:
		for _, t := range req.(*kmsg.ElectLeadersRequest).Topics {
			res.Topics = append(res.Topics, s.elect(s.find(t.Topic)))
		}
	}
	if s.After != nil {
		s.After(response)
	}
	return response
}

func (s *State) find(topic string) *balance.Partition {
	return map[string]*balance.Partition{"t": &s.T, "u": &s.U}[topic]
}

func rightTo(operation kmsg.ACLOperation, resource string) client.Right {
	if resource == "t" || resource == "u" {
		return client.OnTopic(operation, resource)
	}
	return client.OnCluster(operation)
}

// check returns the error code for an operation.
func (s *State) check(operation kmsg.ACLOperation, resource string) int16 {
	if right := rightTo(operation, resource); slices.Contains(s.Denied, right) {
		return right.Denial().Code
	}
	if s.Configs[resource] == nil {
		return kerr.UnknownTopicOrPartition.Code
	}
	return 0
}

func (s *State) listOperations(resource string) (allowed int32) {
	for operation := kmsg.ACLOperationRead; operation <= kmsg.ACLOperationAlterConfigs; operation++ {
		if s.check(operation, resource) == 0 {
			allowed |= 1 << operation
		}
	}
	return allowed
}

func (s *State) describeTopics(req *kmsg.MetadataRequest) (topics []kmsg.MetadataResponseTopic) {
	asked := req.Topics
	if asked == nil {
		asked = client.MetadataRequest("t", "u").Topics
	}
	for _, a := range asked {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic, t.ErrorCode = a.Topic, s.check(kmsg.ACLOperationDescribe, *a.Topic)
		if t.ErrorCode == 0 {
			p := s.find(*a.Topic)
			t.AuthorizedOperations = s.listOperations(p.Topic)
			t.Partitions = []kmsg.MetadataResponseTopicPartition{{Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}}
		}
		if t.ErrorCode == 0 || req.Topics != nil {
			topics = append(topics, t)
		}
	}
	return topics
}

func (s *State) describeConfigs(r kmsg.DescribeConfigsRequestResource) kmsg.DescribeConfigsResponseResource {
	res := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
	res.ErrorCode = s.check(kmsg.ACLOperationDescribeConfigs, r.ResourceName)
	if res.ErrorCode != 0 {
		return res
	}
	values, source := maps.Clone(s.Configs[r.ResourceName]), kmsg.ConfigSourceDynamicBrokerConfig
	if r.ResourceType == kmsg.ConfigResourceTypeTopic {
		source = kmsg.ConfigSourceDynamicTopicConfig
	}
	if slices.Contains(r.ConfigNames, meaning.ReportDrains) && !s.NoDrains {
		var entries []string
		for _, id := range s.Drained {
			entries = append(entries, fmt.Sprintf(`"%d":"manual"`, id))
		}
		values[meaning.ReportDrains] = `{"drained":{` + strings.Join(entries, ",") + `}}`
	}
	for key, value := range values {
		entry := kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value, Source: source}
		res.Configs = append(res.Configs, entry)
	}
	return res
}

func (s *State) alterConfigs(r kmsg.IncrementalAlterConfigsRequestResource) int16 {
	if code := s.check(kmsg.ACLOperationAlterConfigs, r.ResourceName); code != 0 {
		return code
	}
	values := s.Configs[r.ResourceName]
	for _, c := range r.Configs {
		switch c.Op {
		case kmsg.IncrementalAlterConfigOpDelete:
			delete(values, c.Name)
		case kmsg.IncrementalAlterConfigOpSet:
			values[c.Name] = *c.Value
		default:
			items := strings.Split(*c.Value, ",")
			list := balance.Without(strings.Split(values[c.Name], ","), items...)
			if c.Op == kmsg.IncrementalAlterConfigOpAppend {
				list = append(list, items...)
			}
			values[c.Name] = strings.Join(balance.Without(list, ""), ",")
		}
	}
	return 0
}

func (s *State) describeDirs(broker int32) []kmsg.DescribeLogDirsResponseDir {
	isCordoned := s.Configs[fmt.Sprint(broker)]["cordoned.log.dirs"] == "*"
	dirs := []kmsg.DescribeLogDirsResponseDir{{Dir: "/a", IsCordoned: isCordoned}, {Dir: "/b", IsCordoned: isCordoned}}
	if free, isKnown := s.Free[broker]; isKnown {
		for i := range dirs {
			dirs[i].TotalBytes, dirs[i].UsableBytes = 1e6, free[i]
		}
	}
	add := func(dir int, topic string) {
		size := int64(1000)
		if _, isKnown := s.Free[broker]; isKnown && slices.Contains(s.find(topic).Adding, broker) {
			size = 0
		}
		dirs[dir].Topics = append(dirs[dir].Topics, kmsg.DescribeLogDirsResponseDirTopic{
			Topic: topic, Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: size, IsFuture: dir > 0}},
		})
	}
	for _, p := range []balance.Partition{s.T, s.U} {
		if slices.Contains(p.Replicas, broker) {
			add(0, p.Topic)
		}
		if slices.Contains(s.ToSecond, balance.Replica{ID: p.ID, Broker: broker}) {
			add(1, p.Topic)
		}
	}
	return dirs
}

func (s *State) moveToDir(broker int32, topic, dir string) {
	replica := balance.Replica{ID: balance.ID{Topic: topic}, Broker: broker}
	if !slices.Contains(s.find(topic).Replicas, broker) {
		s.Chosen[replica] = dir
		return
	}
	s.ToSecond = balance.Without(s.ToSecond, replica)
	if dir == "/b" {
		s.ToSecond = append(s.ToSecond, replica)
	}
}

func (s *State) listMoves() (topics []kmsg.ListPartitionReassignmentsResponseTopic) {
	for _, p := range []balance.Partition{s.T, s.U} {
		if p.Reassigning() {
			rows := []kmsg.ListPartitionReassignmentsResponseTopicPartition{
				{Replicas: p.Replicas, AddingReplicas: p.Adding, RemovingReplicas: p.Removing},
			}
			topics = append(topics, kmsg.ListPartitionReassignmentsResponseTopic{Topic: p.Topic, Partitions: rows})
		}
	}
	return topics
}

func (s *State) reassign(req *kmsg.AlterPartitionAssignmentsRequest) int16 {
	if code := s.check(kmsg.ACLOperationAlter, ""); code != 0 {
		return code
	}
	isCordoned := func(id int32) bool { return s.Configs[fmt.Sprint(id)]["cordoned.log.dirs"] == "*" }
	for _, t := range req.Topics {
		if s.RefusesCordoned && slices.ContainsFunc(t.Partitions[0].Replicas, isCordoned) {
			return kerr.InvalidReplicaAssignment.Code
		}
		Reassign(s.find(t.Topic), t.Partitions[0].Replicas...)
	}
	return 0
}

func (s *State) elect(p *balance.Partition) kmsg.ElectLeadersResponseTopic {
	res := kmsg.ElectLeadersResponseTopic{Topic: p.Topic, Partitions: []kmsg.ElectLeadersResponseTopicPartition{{}}}
	if slices.Contains(balance.Without(p.ISR, s.Drained...), p.Replicas[0]) {
		p.Leader = p.Replicas[0]
	} else {
		res.Partitions[0].ErrorCode = kerr.PreferredLeaderNotAvailable.Code
	}
	return res
}
