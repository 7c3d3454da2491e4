package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/sasl"
	"weir/internal/ops/admin/client"
)

// ReadOAuthStatuses returns the state of the brokers' OAuth logins. It leaves out a broker that has no such report, or
// that refuses it.
func ReadOAuthStatuses(ctx context.Context, c *client.Client, brokers []int32) (map[int32]sasl.OAuthStatus, error) {
	statuses := map[int32]sasl.OAuthStatus{}
	for _, id := range brokers {
		req := client.ConfigsRequest([]string{sasl.OAuthKey.Name()}, client.BrokerResource(id))
		resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", id, req)
		if err != nil {
			return statuses, fmt.Errorf("broker %d: %w", id, err)
		}
		for _, row := range resp.Resources {
			values := client.ValuesOf(row)
			if !sasl.OAuthKey.IsIn(values) {
				continue
			}
			var status sasl.OAuthStatus
			if err := sasl.OAuthKey.Read(values, &status); err != nil {
				return statuses, fmt.Errorf("broker %d: %w", id, err)
			}
			statuses[id] = status
		}
	}
	return statuses, nil
}
