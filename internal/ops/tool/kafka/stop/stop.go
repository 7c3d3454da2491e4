// Package stop is the command kafka-server-stop: it asks the nodes that run on this machine to stop, Weir's and Apache Kafka's.
package stop

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"weir/internal/ops/cli"
)

var syntax = cli.Jopt{
	About:     "Starts a controlled shutdown of the nodes on this machine: Weir's and Apache Kafka's. Without flags, all of them.",
	TakesArgs: true,
	Options: []cli.Option{
		{Name: "process-role", Arg: "roles", Help: "only nodes with just these process.roles: broker, controller or broker,controller"},
		{Name: "node-id", Arg: "id", Help: "only the node with this node.id; --process-role does not count then"},
	},
	Examples: []string{"--node-id=2", "--process-role=controller"},
}

// Command is kafka-server-stop.
func Command() cli.Command {
	return cli.Command{Name: "server-stop", About: "Ask the nodes on this machine to stop", Syntax: &syntax,
		Run: func(_ context.Context, e *cli.Env, args []string) error {
			return run(e, args, systemProcesses, syscall.Kill)
		}}
}

func run(e *cli.Env, args []string, processes func() ([]process, error), kill func(pid int, s syscall.Signal) error) error {
	g := &cli.Given{}
	if len(args) > 0 { // no flags are fine here
		var err error
		if g, err = syntax.Parse(e, args); err != nil {
			return err
		}
	}
	if len(g.Args) > 0 {
		return cli.Failf("%s: not a flag of %s; nothing was stopped", strings.Join(g.Args, " "), e.Name)
	}
	if g.Has("node-id") && g.Has("process-role") {
		e.Println("When both node-id and process-role are provided, the value for node-id will take precedence")
	}
	id, err := g.Int("node-id", -1)
	if err != nil {
		return err
	}
	all, err := nodes(processes, matchKafkaNode)
	if err != nil {
		return err
	}
	chosen := slices.DeleteFunc(slices.Clone(all), func(n node) bool {
		if g.Has("node-id") {
			return n.id != strconv.Itoa(id)
		}
		return g.Has("process-role") && n.roles != g.Value("process-role")
	})
	if len(chosen) == 0 {
		f := &cli.Failure{Text: "No kafka server to stop", Code: 1}
		if len(all) > 0 {
			f.Hint = "there run: " + list(all)
		}
		return f
	}
	return signalAll(e, chosen, kill)
}

func signalAll(e *cli.Env, chosen []node, kill func(pid int, s syscall.Signal) error) error {
	signal := syscall.SIGTERM
	if name := os.Getenv("SIGNAL"); name != "" { // for a node that hangs: SIGNAL=KILL
		if signal = unix.SignalNum("SIG" + strings.TrimPrefix(name, "SIG")); signal == 0 {
			return cli.Failf("SIGNAL=%s: there is no such signal; nothing was stopped", name)
		}
	}
	var asked []node
	var failed []string
	for _, n := range chosen {
		if err := kill(n.pid, signal); err != nil {
			failed = append(failed, fmt.Sprintf("%s: %v", n, err))
			continue
		}
		asked = append(asked, n)
	}
	if len(asked) > 0 {
		e.Hint("asked to stop: %s", list(asked))
	}
	if failed != nil {
		return cli.Failf("%s", strings.Join(failed, "\n"))
	}
	return nil
}

func list(nodes []node) string {
	var out []string
	for _, n := range nodes {
		out = append(out, n.String())
	}
	return strings.Join(out, "; ")
}
