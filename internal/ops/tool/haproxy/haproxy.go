// Package haproxy is `weir cluster haproxy`. It prints a configuration in which HAProxy holds the brokers' advertised addresses,
// closes the connections to a dead broker, and lets a survivor serve its address.
package haproxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Options are the command's flags.
type Options struct {
	Listener string // empty: PROXY, or the only one that nodes do not use
	Bind     string // an IP address that replaces the advertised hosts; may be empty
}

// Print prints the configuration, or nothing if the cluster is not ready for a proxy.
func Print(ctx context.Context, e *cli.Env, c *client.Client, o Options) error {
	if o.Bind != "" && net.ParseIP(o.Bind) == nil {
		return cli.Misusef("--bind needs an IP address without a port, such as 0.0.0.0, not %q", o.Bind)
	}
	brokers, err := readSettings(ctx, c)
	if err != nil {
		return err
	}
	routes, err := planRoutes(brokers, o)
	if err != nil {
		return err
	}
	if err := checkAddresses(ctx, routes, net.DefaultResolver.LookupHost); err != nil {
		return err
	}
	if err := probeBrokers(ctx, e, routes); err != nil {
		return err
	}
	_, err = io.WriteString(e.Stdout, Render(routes))
	return err
}

// readSettings returns the settings of all brokers, in the order of their ids.
func readSettings(ctx context.Context, c *client.Client) ([]broker, error) {
	cluster, err := c.Cluster(ctx, "describeCluster", true)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, b := range cluster.Brokers {
		if b.IsFenced {
			return nil, fmt.Errorf("broker %d is down, so its addresses cannot be read; start it, or if it is permanently gone, "+
				"run: weir cluster unregister --id %[1]d", b.NodeID)
		}
		ids = append(ids, b.NodeID)
	}
	if len(ids) == 0 {
		return nil, errors.New("no broker is up")
	}
	slices.Sort(ids)
	return admin.CallEach(ids, func(id int32) (broker, error) {
		described, err := c.Configs(ctx, false, client.BrokerResource(id))
		if err != nil {
			f := &cli.Failure{Text: fmt.Sprintf("cannot read the settings of broker %d: %v", id, err), Cause: err, Code: 1}
			if errors.As(err, new(client.NoResponseError)) {
				f.Hint = "check that it runs, and give --bootstrap-server the address of a listener that bypasses the proxy"
			}
			return broker{}, f
		}
		return broker{id, client.ValuesOf(described[0])}, nil
	})
}
