package logend

import (
	"encoding/json"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

// ObstaclesKey is a read-only broker key that DescribeConfigs returns only when asked for by name. Its value is a JSON list of
// Obstacle. A controller responds with its own, and a broker with those of the dedicated controllers.
const ObstaclesKey = meaning.ReportRecoveryObstacles

// Obstacle is why a controller could not ask a broker for its log ends.
type Obstacle struct {
	Controller int32  `json:"controller"`
	Broker     int32  `json:"broker"`
	Cause      string `json:"cause"`
}

// NewObstaclesRequest returns the request for a node's ObstaclesKey.
func NewObstaclesRequest(node int32) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(node)), ConfigNames: []string{ObstaclesKey},
	}}}
}

// ReadObstacles reads the response to that request. Apache Kafka does not know the key, and so reports none.
func ReadObstacles(res *kmsg.DescribeConfigsResponse) (found []Obstacle, err error) {
	for _, r := range res.Resources {
		if r.ErrorCode != 0 {
			return nil, kerr.ErrorForCode(r.ErrorCode)
		}
		for _, c := range r.Configs {
			if c.Name == ObstaclesKey && c.Value != nil {
				err = json.Unmarshal([]byte(*c.Value), &found)
			}
		}
	}
	return found, err
}
