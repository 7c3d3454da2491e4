// Package quorum is the command kafka-metadata-quorum: how the controllers are, and which of them vote.
//
//	quorum.go    the flags
//	describe.go  describe: the leader, and how far the others follow
//	voters.go    add-controller and remove-controller
//	autojoin.go  the warning that a removed controller may return
package quorum

import (
	"context"
	"os"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func syntax() *cli.Argparse {
	dry := cli.Flag{Long: "dry-run", Help: "only print what would be done"}
	return &cli.Argparse{
		About: "Describes the metadata quorum, and adds or removes controllers.",
		Flags: []cli.Flag{
			{Long: "command-config", Value: "COMMAND_CONFIG", Help: "a file with settings of the client; for add-controller that of the controller to add"},
			{Long: "bootstrap-server", Value: "BOOTSTRAP_SERVER", Group: "bootstrap", Required: true, Help: "brokers to connect to, host:port,…"},
			{Long: "bootstrap-controller", Value: "BOOTSTRAP_CONTROLLER", Group: "bootstrap", Required: true, Help: "controllers to connect to, host:port,…"},
		},
		Commands: []cli.Sub{
			{Name: "describe", About: "Print the state of the quorum.", Flags: []cli.Flag{
				{Long: "status", Help: "the leader, the voters, and the largest lag"},
				{Long: "replication", Help: "how far each node has the metadata log"},
				{Long: "human-readable", Help: "with --replication: times as how long ago they were"},
				cli.OutputFlag,
			}},
			{
				Name: "add-controller", About: "Let a controller vote that runs and follows already.",
				Flags: []cli.Flag{dry}, TakesNodeConfig: true,
			},
			{Name: "remove-controller", About: "Let a controller vote no more.", Flags: []cli.Flag{
				{Long: "controller-id", Short: "i", Value: "CONTROLLER_ID", Number: true, Required: true, Help: "the controller's node.id"},
				{Long: "controller-directory-id", Short: "d", Value: "CONTROLLER_DIRECTORY_ID", Required: true, Help: "the id of the controller's metadata directory, as describe prints it"},
				{Long: "unregister", Help: "also unregister the controller; stop it first, or it registers again"},
				dry,
			}},
		},
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 describe --status",
			"--bootstrap-server 127.0.0.1:9092 describe --replication --human-readable",
			"--bootstrap-controller 127.0.0.1:9093 --command-config controller.properties add-controller",
		},
	}
}

// Command is kafka-metadata-quorum.
func Command() cli.Command {
	return cli.NewCommand("metadata-quorum", "Show the controllers, and change which of them vote", syntax, run)
}

func run(ctx context.Context, e *cli.Env, p *cli.Parsed) (err error) {
	if file := p.Value("command-config"); file != "" {
		if _, err := os.Stat(file); err != nil {
			return &cli.Failure{Text: "Properties file " + file + " does not exist.", Hint: err.Error(), Code: 1}
		}
	}
	var do func(context.Context, *cli.Env, *client.Client) error
	switch p.Command {
	case "describe":
		do, err = describe(p)
	case "add-controller":
		do, err = add(p)
	default:
		do, err = remove(p)
	}
	if err != nil {
		return err
	}
	c, err := client.ConnectTo(e, p)
	if err != nil {
		return err
	}
	defer c.Close()
	return do(ctx, e, c)
}
