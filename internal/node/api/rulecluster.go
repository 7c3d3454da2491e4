package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/kraft/rpc"
)

// Rules of the APIs for the cluster as a whole, and of those between nodes.

func (*ApiVersions) rule() rule { return public() }

func (h *DescribeCluster) rule() rule {
	if !h.Controllers {
		return listing()
	}
	return onCluster(kmsg.ACLOperationAlter, func(req *kmsg.DescribeClusterRequest, err error) kmsg.Response {
		res := responseTo[*kmsg.DescribeClusterResponse](req)
		res.ErrorCode, res.ErrorMessage = code(err), messageOf(err)
		return res
	})
}

func (*DescribeLogDirs) rule() rule {
	return onCluster(kmsg.ACLOperationDescribe, func(req *kmsg.DescribeLogDirsRequest, err error) kmsg.Response {
		return &kmsg.DescribeLogDirsResponse{Version: req.Version, ErrorCode: code(err)}
	})
}

func (*AlterReplicaLogDirs) rule() rule {
	return onCluster(kmsg.ACLOperationAlter, func(req *kmsg.AlterReplicaLogDirsRequest, err error) kmsg.Response {
		res := responseTo[*kmsg.AlterReplicaLogDirsResponse](req)
		for _, d := range req.Dirs {
			for _, t := range d.Topics {
				row := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					row.Partitions = append(row.Partitions,
						kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: p, ErrorCode: code(err)})
				}
				res.Topics = append(res.Topics, row)
			}
		}
		return res
	})
}

func (*Envelope) rule() rule {
	return onCluster(kmsg.ACLOperationClusterAction, func(req *kmsg.EnvelopeRequest, err error) kmsg.Response {
		return &kmsg.EnvelopeResponse{Version: req.Version, ErrorCode: code(err)}
	})
}

func (*QuorumRequest) rule() rule {
	return onCluster(kmsg.ACLOperationClusterAction, func(req kmsg.Request, err error) kmsg.Response {
		return rpc.Refuse(req, kraft.Code(code(err)))
	}).exempting(isAdmittedEarly)
}

func (*MetadataFetch) rule() rule {
	return onCluster(kmsg.ACLOperationClusterAction, func(req *kmsg.FetchRequest, err error) kmsg.Response {
		res := &kmsg.FetchResponse{Version: req.Version, ErrorCode: code(err)}
		if req.Version >= 13 {
			return res
		}
		for _, t := range req.Topics {
			row := kmsg.FetchResponseTopic{Topic: t.Topic}
			for _, q := range t.Partitions {
				p := kmsg.NewFetchResponseTopicPartition()
				p.Partition, p.ErrorCode, p.HighWatermark, p.RecordBatches = q.Partition, res.ErrorCode, -1, []byte{}
				row.Partitions = append(row.Partitions, p)
			}
			res.Topics = append(res.Topics, row)
		}
		return res
	}).exempting(isAdmittedEarly)
}

// isAdmittedEarly lets controllers elect the leader without which they cannot load the ACLs.
func isAdmittedEarly(c *Call, _ kmsg.Request) bool { return c.authorizer.AdmitsEarly(c.Subject()) }

func (*DescribeQuorum) rule() rule { return onCluster(kmsg.ACLOperationDescribe, refusedByController) }

func (f *Forward) rule() rule {
	switch f.API {
	case kmsg.CreateTopics:
		return guarded(guardCreateTopics).refusing(errorResponse).atController()
	case kmsg.DeleteTopics:
		return guarded(f.guardDeleteTopics).refusing(errorResponse).atController()
	case kmsg.CreatePartitions:
		return guarded(guardCreatePartitions).refusing(errorResponse).atController()
	case kmsg.DescribeQuorum, kmsg.ListPartitionReassignments:
		return onCluster(kmsg.ACLOperationDescribe, refusedByController).atController()
	case kmsg.UpdateFeatures, kmsg.ElectLeaders, kmsg.AlterPartitionAssignments, kmsg.UnregisterBroker, kmsg.AddRaftVoter,
		kmsg.UnregisterController, kmsg.RemoveRaftVoter, kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials:
		return onCluster(kmsg.ACLOperationAlter, refusedByController).atController()
	case kmsg.AlterClientQuotas:
		return onCluster(kmsg.ACLOperationAlterConfigs, refusedByController).atController()
	case kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.AlterPartition, kmsg.AllocateProducerIDs, kmsg.AssignReplicasToDirs,
		kmsg.ControllerRegistration, kmsg.UpdateRaftVoter:
		return onCluster(kmsg.ACLOperationClusterAction, refusedByController)
	}
	return rule{}
}

// refusedByController is errorResponse with the rows and texts that Kafka gives a refusal.
func refusedByController(req kmsg.Request, err error) kmsg.Response {
	switch kmsg.Key(req.Key()) {
	case kmsg.DescribeQuorum, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter, kmsg.ControllerRegistration:
		if kind(err) == kerr.ClusterAuthorizationFailed {
			err = errClusterDenied
		}
	}
	res, message := errorResponse(req, err), messageOf(err)
	switch r := res.(type) {
	case *kmsg.ElectLeadersResponse: // v0 has no other place for an error
		for _, t := range as[*kmsg.ElectLeadersRequest](req).Topics {
			row := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				row.Partitions = append(row.Partitions,
					kmsg.ElectLeadersResponseTopicPartition{Partition: p, ErrorCode: code(err), ErrorMessage: message})
			}
			r.Topics = append(r.Topics, row)
		}
	case *kmsg.AlterPartitionAssignmentsResponse:
		for _, t := range as[*kmsg.AlterPartitionAssignmentsRequest](req).Topics {
			row := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				row.Partitions = append(row.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{
					Partition: p.Partition, ErrorCode: code(err), ErrorMessage: message,
				})
			}
			r.Topics = append(r.Topics, row)
		}
	case *kmsg.ListPartitionReassignmentsResponse:
		for _, t := range as[*kmsg.ListPartitionReassignmentsRequest](req).Topics {
			row := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				row.Partitions = append(row.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{Partition: p})
			}
			r.Topics = append(r.Topics, row)
		}
	}
	return res
}

// atController returns the rule for a handler that only forwards. A broker without the controller role leaves the decision to the
// controller, whose ACLs are newer and whose super users may differ. A combined node decides too: it may be the active controller.
// So does a broker if a DENY names one of the client's groups.
func (r rule) atController() rule {
	guard := r.guard
	r.guard = func(ctx context.Context, c *Call, req kmsg.Request, next executor) wire.Response {
		if c.delegated {
			return next.Handle(ctx, c, req)
		}
		return guard(ctx, c, req, next)
	}
	return r
}
