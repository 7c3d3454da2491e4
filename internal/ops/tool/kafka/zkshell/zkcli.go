package zkshell

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"weir/internal/ops/cli"
)

// CLICommand is zkCli, ZooKeeper's own name for the shell. It takes the address as a flag.
func CLICommand() cli.Command {
	return cli.Command{Name: "zkCli", About: "Browse the cluster as znodes, with the flags of ZooKeeper's client", Syntax: cliSyntax{}, Run: runCLI}
}

type cliSyntax struct{}

// Page implements cli.Syntax.
func (cliSyntax) Page(name string) cli.Page {
	page := syntax{}.Page(name)
	page.About += " The default server is localhost:2181. -timeout, -r and -waitforconnection are accepted and have no effect."
	page.Usage = []string{name + " [-server host:port[/path]] [command]"}
	page.Examples = []string{name + " -server localhost:2181 ls /myKafka/brokers/ids"}
	return page
}

// Complete implements cli.Syntax.
func (cliSyntax) Complete(name string, args []string, word string) cli.Completion {
	shellArgs, err := toShellArgs(args)
	if err != nil {
		return cli.Completion{}
	}
	return syntax{}.Complete(name, shellArgs, word)
}

func runCLI(ctx context.Context, e *cli.Env, args []string) error {
	switch {
	case slices.Equal(args, []string{"--help"}), slices.Equal(args, []string{"-h"}):
		cliSyntax{}.Page(e.Name).WriteHelp(e.Stdout)
		return nil
	case slices.Equal(args, []string{"--version"}):
		return run(ctx, e, args)
	}
	args, err := toShellArgs(args)
	if err != nil {
		return err
	}
	return run(ctx, e, args)
}

// toShellArgs returns the address and the command of a zkCli command line.
func toShellArgs(args []string) ([]string, error) {
	server := "localhost:2181"
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		flag := args[0]
		switch args = args[1:]; {
		case flag == "-r" || flag == "-waitforconnection":
			continue
		case flag != "-server" && flag != "-timeout":
			return nil, cli.Failf("Unknown option %s; the address follows -server", flag)
		case len(args) == 0 || strings.HasPrefix(args[0], "-"):
			return nil, cli.Failf("Error: no argument found for option %s", flag)
		case flag == "-server":
			server = args[0]
		default:
			if _, err := strconv.ParseUint(args[0], 10, 31); err != nil {
				return nil, cli.Failf("-timeout %s is not a number of milliseconds", args[0])
			}
		}
		args = args[1:]
	}
	return append([]string{server}, args...), nil
}
