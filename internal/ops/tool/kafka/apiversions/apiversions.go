// Package apiversions is the command kafka-broker-api-versions: which requests each broker understands.
package apiversions

import (
	"context"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/apilist"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About: "Prints which requests each broker understands, in which versions, and which of them a client of Apache Kafka 4.4 uses.",
		Needs: []string{"bootstrap-server"},
		Options: cli.WithConnection([]cli.Option{
			cli.OutputOption,
		}),
		Examples: []string{"--bootstrap-server 127.0.0.1:9092"},
	}
}

// Command is kafka-broker-api-versions.
func Command() cli.Command {
	return cli.NewCommand("broker-api-versions", "Show which requests brokers understand", syntax, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	return apilist.Print(ctx, e, c, g.Output)
}
