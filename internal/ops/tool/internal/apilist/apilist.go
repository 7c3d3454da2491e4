// Package apilist prints which requests nodes understand, for kafka-broker-api-versions and kafka-cluster.
package apilist

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/common/protocol/wire"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Print lists the APIs of each broker, or of each controller if the client is connected to controllers.
func Print(ctx context.Context, e *cli.Env, c *client.Client, output cli.Format) error {
	cluster, err := c.Cluster(ctx, "listNodes", false)
	if err != nil {
		return err
	}
	t := cli.Table{Columns: []string{"broker", "key", "name", "min", "max", "usable"}}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := askAll(ctx, c, cluster.Brokers)
	for i, b := range cluster.Brokers {
		r := <-results[i]
		resp, err := r.resp, r.err
		// Health checks rely on this: in a container, the other brokers' published ports do not exist.
		if err != nil && !e.Native() && output == "" && ctx.Err() == nil {
			e.Printf("%s -> ERROR: %v\n", formatNode(b), err)
			continue
		}
		if err != nil {
			return err
		}
		lines := describe(resp.ApiKeys, func(a kmsg.ApiVersionsResponseApiKey, name string, usable any) {
			t.Add(b.NodeID, a.ApiKey, name, a.MinVersion, a.MaxVersion, usable)
		})
		if output == "" {
			e.Printf("%s -> (\n%s\n)\n", formatNode(b), escape.Lines(strings.Join(lines, ",\n")))
		}
	}
	if output != "" {
		return e.Show(output, t)
	}
	return nil
}

type result struct {
	resp *kmsg.ApiVersionsResponse
	err  error
}

// askAll asks the nodes at once, so that the timeouts of unreachable ones do not add up.
func askAll(ctx context.Context, c *client.Client, nodes []kmsg.DescribeClusterResponseBroker) (all []chan result) {
	for _, b := range nodes {
		done := make(chan result, 1)
		all = append(all, done)
		go func() {
			req := client.VersionsRequest()
			resp, err := client.SendTo[*kmsg.ApiVersionsResponse](ctx, c, "apiVersions", b.NodeID, req)
			done <- result{resp, err}
		}()
	}
	return all
}

func formatNode(b kmsg.DescribeClusterResponseBroker) string {
	rack := "null"
	if b.Rack != nil {
		rack = *b.Rack
	}
	return fmt.Sprintf("%s:%d (id: %d rack: %s isFenced: %t)", b.Host, b.Port, b.NodeID, rack, b.IsFenced)
}

// describe has a line for each API of brokers, and for any other that the node serves.
func describe(served []kmsg.ApiVersionsResponseApiKey, row func(kmsg.ApiVersionsResponseApiKey, string, any)) []string {
	var out []string
	for api := range wire.APIs() {
		i := slices.IndexFunc(served, func(a kmsg.ApiVersionsResponseApiKey) bool { return a.ApiKey == api.Key })
		if i < 0 {
			if api.Listeners&wire.OnBroker != 0 {
				out = append(out, fmt.Sprintf("\t%s(%d): UNSUPPORTED", api.Name, api.Key))
			}
			continue
		}
		a := served[i]
		usable := min(a.MaxVersion, api.Versions.Max)
		text := fmt.Sprintf("[usable: %d]", usable)
		if a.MinVersion > api.Versions.Max {
			text = "[unusable: node too new]"
			row(a, api.Name, nil)
		} else {
			row(a, api.Name, usable)
		}
		out = append(out, fmt.Sprintf("\t%s(%d): %s %s", api.Name, api.Key, versions(a), text))
	}
	for _, a := range served {
		if _, ok := wire.Lookup(a.ApiKey); !ok {
			row(a, "UNKNOWN", nil)
			out = append(out, fmt.Sprintf("\tUNKNOWN(%d): %s", a.ApiKey, versions(a)))
		}
	}
	return out
}

func versions(a kmsg.ApiVersionsResponseApiKey) string {
	if a.MinVersion == a.MaxVersion {
		return fmt.Sprint(a.MinVersion)
	}
	return fmt.Sprintf("%d to %d", a.MinVersion, a.MaxVersion)
}
