package admin

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

// QuorumRequest asks for the state of the metadata quorum.
func QuorumRequest() *kmsg.DescribeQuorumRequest {
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic, topic.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = append(req.Topics, topic)
	return req
}

// QuorumState is what the answer to QuorumRequest says, or its error.
func QuorumState(resp *kmsg.DescribeQuorumResponse) (kmsg.DescribeQuorumResponseTopicPartition, error) {
	if err := client.Refused(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return kmsg.DescribeQuorumResponseTopicPartition{}, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return kmsg.DescribeQuorumResponseTopicPartition{}, errors.New("the response to DescribeQuorum does not have exactly one partition")
	}
	p := resp.Topics[0].Partitions[0]
	return p, client.Refused(p.ErrorCode, p.ErrorMessage)
}
