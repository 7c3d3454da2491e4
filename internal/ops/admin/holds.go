package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/hold"
	"weir/internal/ops/admin/client"
)

// ReadHolds returns the work for weir restore --finish, as a broker knows it. It needs DESCRIBE_CONFIGS on the cluster.
func ReadHolds(ctx context.Context, c *client.Client, broker int32) (hold.Set, error) {
	resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", broker, hold.NewRequest())
	if err != nil {
		return nil, err
	}
	return hold.ParseResponse(resp)
}
