// Package cluster is weir cluster: the sub-commands of kafka-cluster (cluster.go), and Weir's own (short.go).
package cluster

import (
	"context"
	"slices"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/apilist"
)

var syntax = func() *cli.Argparse {
	where := cli.Where("c")
	return &cli.Argparse{
		About: "Describes a cluster.",
		Commands: []cli.Sub{
			{Name: "cluster-id", About: "Print the id of the cluster.", Flags: slices.Concat(where, []cli.Flag{cli.OutputFlag})},
			{Name: "unregister", About: "Unregister a broker that is permanently gone.", Flags: slices.Concat([]cli.Flag{
				{Long: "id", Short: "i", Value: "ID", Number: true, Required: true, Help: "the broker's node.id"},
			}, where)},
			{Name: "unregister-controller", About: "Unregister a controller that is permanently gone.", Flags: slices.Concat([]cli.Flag{
				{Long: "id", Short: "i", Value: "ID", Number: true, Required: true, Help: "the controller's node.id"},
			}, where)},
			{Name: "list-endpoints", About: "List the addresses of brokers or controllers.", Flags: slices.Concat([]cli.Flag{
				{Long: "include-fenced-brokers", Help: "also those that the controller does not take for alive"},
				cli.OutputFlag,
			}, where)},
			{Name: "api-versions", About: "Print which requests each broker or controller understands.", Flags: slices.Concat(where, []cli.Flag{cli.OutputFlag})},
		},
		Examples: []string{
			"cluster-id --bootstrap-server 127.0.0.1:9092",
			"list-endpoints --bootstrap-server 127.0.0.1:9092 --include-fenced-brokers",
			"unregister --bootstrap-server 127.0.0.1:9092 --id 4",
		},
	}
}

// Command is kafka-cluster.
func Command() cli.Command {
	return cli.NewCommand("cluster", "Show a cluster's brokers, health and settings; unregister a broker", syntax, run)
}

func run(ctx context.Context, e *cli.Env, p *cli.Parsed) error {
	if p.Has("config") {
		e.KafkaOnly().Noticef("Option --config has been deprecated and will be removed in a future version. Use --command-config instead.\n")
	}
	if p.Has("include-fenced-brokers") && p.Has("bootstrap-controller") {
		return cli.Failf("The option --include-fenced-brokers is only supported with --bootstrap-server option")
	}
	c, err := client.ConnectTo(e, p)
	if err != nil {
		return err
	}
	defer c.Close()
	switch p.Command {
	case "cluster-id":
		return clusterID(ctx, e, c, p.Output)
	case "api-versions":
		return apilist.Print(ctx, e, c, p.Output)
	case "unregister":
		return unregister(ctx, e, c, p.Number("id"))
	case "unregister-controller":
		if err := c.UnregisterController(ctx, p.Number("id")); err != nil {
			return err
		}
		e.Printf("Controller %d is no longer registered.\n", p.Number("id"))
		return nil
	}
	return list(ctx, e, c, p)
}

func clusterID(ctx context.Context, e *cli.Env, c *client.Client, f cli.Format) error {
	cluster, err := c.Cluster(ctx, "listNodes", false)
	if err != nil {
		return err
	}
	if f != "" {
		return e.Show(f, cli.Table{Columns: []string{"clusterId"}, Rows: [][]any{{cluster.ClusterID}}})
	}
	e.Printf("Cluster ID: %s\n", cluster.ClusterID)
	return nil
}

func unregister(ctx context.Context, e *cli.Env, c *client.Client, id int32) error {
	if err := c.UnregisterBroker(ctx, id); err != nil {
		return err
	}
	e.Printf("Broker %d is no longer registered.\n", id)
	return nil
}

// list prints columns as wide as their longest entry, and at least as wide as Apache Kafka's.
func list(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed) error {
	cluster, err := c.Cluster(ctx, "describeCluster", p.Has("include-fenced-brokers"))
	if err != nil {
		return err
	}
	controllers := p.Has("bootstrap-controller")
	kind := "broker"
	if controllers {
		kind = "controller"
	}
	t := cli.Table{Columns: []string{"id", "host", "port", "rack", "state", "endpointType"}}
	hosts, racks := 10, 10
	for _, n := range cluster.Brokers {
		state := "unfenced"
		if n.IsFenced {
			state = "fenced"
		}
		var rack any
		if n.Rack != nil {
			rack = *n.Rack
			racks = max(racks, len(*n.Rack))
		}
		hosts = max(hosts, len(n.Host))
		t.Add(n.NodeID, n.Host, n.Port, rack, state, kind)
	}
	if p.Output != "" {
		return e.Show(p.Output, t)
	}
	e.Printf("%-10s %-*s %-10s %-*s ", "ID", hosts-1, "HOST", "PORT", racks, "RACK")
	if !controllers {
		e.Printf("%-10s ", "STATE")
	}
	e.Printf("%-15s\n", "ENDPOINT_TYPE")
	for _, r := range t.Rows {
		if r[3] == nil {
			r[3] = "null"
		}
		e.Printf("%-10d %-*s %-10d %-*s ", r[0], hosts-1, r[1], r[2], racks, r[3])
		if !controllers {
			e.Printf("%-10s ", r[4])
		}
		e.Printf("%-15s\n", r[5])
	}
	return nil
}
