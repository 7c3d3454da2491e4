package stop

import (
	"context"
	"path/filepath"
	"strings"
	"syscall"

	"weir/internal/ops/cli"
)

func zooKeeperSyntax() *cli.Jopt {
	return &cli.Jopt{About: "Asks the controllers that zookeeper-server-start has started on this machine to stop, and no other process."}
}

// ZooKeeperCommand is zookeeper-server-stop.
func ZooKeeperCommand() cli.Command {
	return cli.Command{Name: "zookeeper-server-stop", About: "Stop what zookeeper-server-start has started", Syntax: zooKeeperSyntax(),
		Run: func(_ context.Context, e *cli.Env, args []string) error {
			return stopZooKeepers(e, args, systemProcesses, syscall.Kill)
		}}
}

func stopZooKeepers(e *cli.Env, args []string, processes func() ([]process, error), kill func(pid int, s syscall.Signal) error) error {
	if len(args) > 0 { // scripts often pass the properties file, which Kafka's script ignores too
		if _, err := zooKeeperSyntax().Parse(e, args); err != nil {
			return err
		}
	}
	all, err := nodes(processes, matchZooKeeperNode)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return cli.Failf("No zookeeper server to stop")
	}
	return signalAll(e, all, kill)
}

func matchZooKeeperNode(p process) (node, bool) {
	args := p.args
	program := strings.TrimSuffix(filepath.Base(args[0]), ".sh")
	if strings.HasPrefix(program, "weir") && len(args) > 1 {
		program = args[1]
	}
	return node{}, program == "zookeeper-server-start" || program == "zookeeper-server"
}
