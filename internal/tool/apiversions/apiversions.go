// Package apiversions is the command kafka-broker-api-versions: which requests each broker understands.
package apiversions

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

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About: "Prints which requests each broker understands, in which versions, and which of them a client of Apache Kafka 4.3 uses.",
		Options: []cli.Option{
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "brokers to connect to"},
			{Name: "command-config", Arg: "file", Help: "settings of the client, for example for TLS and SASL"},
			cli.OutputOption,
		},
		Examples: []string{"--bootstrap-server 127.0.0.1:9092"},
	}
}

// Command is kafka-broker-api-versions.
func Command() cli.Command {
	return cli.Command{Name: "broker-api-versions", About: "Show which requests brokers understand", Syntax: syntax(), Run: run}
}

func run(ctx context.Context, e *cli.Env, args []string) error {
	g, err := syntax().Parse(e, args)
	if err != nil {
		return err
	}
	if err := g.Need("bootstrap-server"); err != nil {
		return err
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	cluster, err := c.Cluster(ctx, "listNodes", false)
	if err != nil {
		return err
	}
	t := cli.Table{Columns: []string{"broker", "key", "name", "min", "max", "usable"}}
	for _, b := range cluster.Brokers {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "weir", "1"
		resp, err := client.AskNode[*kmsg.ApiVersionsResponse](ctx, c, "apiVersions", b.NodeID, req)
		if err != nil {
			return err
		}
		if err := client.Refused(resp.ErrorCode, nil); err != nil {
			return err
		}
		lines := describe(resp.ApiKeys, func(a kmsg.ApiVersionsResponseApiKey, name string, usable any) {
			t.Add(b.NodeID, a.ApiKey, name, a.MinVersion, a.MaxVersion, usable)
		})
		if g.Output == "" {
			rack := "null"
			if b.Rack != nil {
				rack = *b.Rack
			}
			e.Printf("%s:%d (id: %d rack: %s isFenced: %t) -> (\n%s\n)\n", b.Host, b.Port, b.NodeID, rack, b.IsFenced,
				escape.Lines(strings.Join(lines, ",\n")))
		}
	}
	if g.Output != "" {
		return e.Show(g.Output, t)
	}
	return nil
}

// describe has a line for each API that clients know, and for those that only the broker knows.
func describe(served []kmsg.ApiVersionsResponseApiKey, row func(kmsg.ApiVersionsResponseApiKey, string, any)) []string {
	var out []string
	for api := range wire.APIs() {
		if api.Listeners&wire.OnBroker == 0 {
			continue
		}
		i := slices.IndexFunc(served, func(a kmsg.ApiVersionsResponseApiKey) bool { return a.ApiKey == api.Key })
		if i < 0 {
			out = append(out, fmt.Sprintf("\t%s(%d): UNSUPPORTED", api.Name, api.Key))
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
