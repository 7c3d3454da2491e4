// Package apilist prints which requests nodes understand, for kafka-broker-api-versions and kafka-cluster.
package apilist

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/base/escape"
	"weir/internal/cli"
	"weir/internal/protocol/wire"
)

// Print lists the APIs of each broker, or of each controller if the client is connected to controllers.
func Print(ctx context.Context, e *cli.Env, c *client.Client, output cli.Format) error {
	cluster, err := c.Cluster(ctx, "listNodes", false)
	if err != nil {
		return err
	}
	t := cli.Table{Columns: []string{"broker", "key", "name", "min", "max", "usable"}}
	for _, b := range cluster.Brokers {
		req := client.VersionsRequest()
		resp, err := client.SendTo[*kmsg.ApiVersionsResponse](ctx, c, "apiVersions", b.NodeID, req)
		if err != nil {
			return err
		}
		lines := describe(resp.ApiKeys, func(a kmsg.ApiVersionsResponseApiKey, name string, usable any) {
			t.Add(b.NodeID, a.ApiKey, name, a.MinVersion, a.MaxVersion, usable)
		})
		if output == "" {
			rack := "null"
			if b.Rack != nil {
				rack = *b.Rack
			}
			e.Printf("%s:%d (id: %d rack: %s isFenced: %t) -> (\n%s\n)\n", b.Host, b.Port, b.NodeID, rack, b.IsFenced,
				escape.Lines(strings.Join(lines, ",\n")))
		}
	}
	if output != "" {
		return e.Show(output, t)
	}
	return nil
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
