package hold

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
)

// Set has a cluster's holds by topic id. It may have some of topics that another program's controller has deleted.
type Set map[uuid.UUID]Hold

// NewRequest returns the request for all holds. It asks twice, because this release returns them only for ListKey,
// and other brokers only among all configs.
func NewRequest() *kmsg.DescribeConfigsRequest {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{ListKey}},
		{ResourceType: kmsg.ConfigResourceTypeBroker},
	}
	return req
}

// ParseResponse reads the response to NewRequest.
func ParseResponse(resp *kmsg.DescribeConfigsResponse) (Set, error) {
	set := Set{}
	for _, resource := range resp.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, err
		}
		for _, row := range resource.Configs {
			if topic, task, ok := SplitKey(row.Name); ok {
				h := set[topic]
				h.addTask(task)
				set[topic] = h
			}
		}
	}
	return set, nil
}
