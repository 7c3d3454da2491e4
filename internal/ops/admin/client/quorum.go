package client

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// QuorumRequest asks for the state of the metadata quorum.
func QuorumRequest() *kmsg.DescribeQuorumRequest {
	topic := kmsg.DescribeQuorumRequestTopic{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 0}}}
	return &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{topic}}
}

// QuorumState is what the answer to QuorumRequest says, or its error.
func QuorumState(resp *kmsg.DescribeQuorumResponse) (kmsg.DescribeQuorumResponseTopicPartition, error) {
	if err := Refused(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return kmsg.DescribeQuorumResponseTopicPartition{}, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return kmsg.DescribeQuorumResponseTopicPartition{}, errors.New("the response to DescribeQuorum does not have exactly one partition")
	}
	p := resp.Topics[0].Partitions[0]
	return p, Refused(p.ErrorCode, p.ErrorMessage)
}

// watchController is called before a request is sent. Its result reports whether the response may be that to a broker's own
// retry: a broker forwards a change again when the controller fails, and does not say so. Only the quorum's epoch shows that.
func (c *Client) watchController(ctx context.Context, req kmsg.Request) func(kmsg.Response) bool {
	done, before := alreadyDone(kmsg.Key(req.Key())), int32(0)
	_, forGroup := req.(kmsg.GroupCoordinatorRequest)
	if done != nil && !forGroup && !c.controllers && !cannotFindItselfDone(req) {
		before = c.readQuorumEpoch(ctx)
	}
	return func(resp kmsg.Response) bool {
		return before > 0 && hasErrorCode(resp, done...) && c.readQuorumEpoch(ctx) > before
	}
}

// cannotFindItselfDone reports whether a retry of this change gets the same response as its first attempt.
func cannotFindItselfDone(req kmsg.Request) bool {
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		return req.ValidateOnly
	case *kmsg.CreatePartitionsRequest:
		return req.ValidateOnly
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		return len(req.Deletions) == 0
	}
	return false
}

// MayDescribeCluster reports whether this client is known to have that right. Optional requests check it first, because
// brokers log each denial.
func (c *Client) MayDescribeCluster(ctx context.Context) bool {
	return c.HasClusterRight(ctx, kmsg.ACLOperationDescribe)
}

// HasClusterRight is MayDescribeCluster for any operation.
func (c *Client) HasClusterRight(ctx context.Context, operation kmsg.ACLOperation) bool {
	if c.rights.Lacks(ctx, OnCluster(kmsg.ACLOperationDescribe)) { // Apache Kafka would log the question as a denial
		return false
	}
	req := &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true}
	resp, err := c.sendToAny(ctx, req)
	if err != nil {
		return false
	}
	return resp.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations&(1<<operation) != 0
}

// readQuorumEpoch returns 0 if the epoch cannot be read soon.
func (c *Client) readQuorumEpoch(ctx context.Context) int32 {
	ctx, cancel := context.WithTimeout(ctx, reconnectTimeout)
	defer cancel()
	if !c.MayDescribeCluster(ctx) {
		return 0
	}
	// Without a controller the broker holds this request, and with it the connection that the change needs.
	other, err := c.OpenAt(c.bootstrap)
	if err != nil {
		return 0
	}
	defer other.Close()
	resp, err := other.sendToAny(ctx, QuorumRequest())
	if err != nil {
		return 0
	}
	state, _ := QuorumState(resp.(*kmsg.DescribeQuorumResponse)) // a refusal has no epoch
	return state.LeaderEpoch
}
