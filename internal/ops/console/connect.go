package console

import (
	"fmt"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/connect"
)

// newConnectClient returns nil if the operator has given no address.
func newConnectClient(o Options) (*connect.Client, error) {
	if o.Connect == "" {
		if o.ConnectConfig != "" {
			return nil, fmt.Errorf("--%[1]sconnect-config needs --%[1]sconnect", o.FlagPrefix)
		}
		return nil, nil
	}
	props, err := client.Load(o.ConnectConfig, nil)
	if err != nil {
		return nil, fmt.Errorf("--%sconnect-config: %w", o.FlagPrefix, err)
	}
	c, err := connect.NewClient(o.Connect, props, o.Logger)
	if err != nil {
		return nil, fmt.Errorf("--%sconnect: %w", o.FlagPrefix, err)
	}
	return c, nil
}
