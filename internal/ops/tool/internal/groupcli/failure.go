package groupcli

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Run connects and acts. Like Apache Kafka's tools for groups, it prints a failure on standard output too, and the exit code of
// the kafka-* name is then code. kind is the kind of groups.
func Run(ctx context.Context, e *cli.Env, g *cli.Given, act func(context.Context, *cli.Env, *client.Client, *cli.Given) error, kind string, code int) error {
	c, err := Connect(e, g)
	if err == nil {
		defer c.Close()
		err = act(ctx, e, c, g)
	}
	if kind != "consumer" && errors.Is(err, kerr.UnsupportedVersion) {
		err = &cli.Failure{Text: err.Error(), Hint: client.FeatureHint(kind), Cause: err}
	}
	return cli.WrapStdout("\nError: Executing "+kind+" group command failed due to ", err, code)
}
