package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"weir/internal/tool/cli"
)

var startSyntax = cli.Jopt{
	About: "Runs a node until it is told to stop: weir server, under the name that Apache Kafka's scripts give it.",
	Options: []cli.Option{
		{Name: "daemon", Help: "in the background, with its log in $LOG_DIR/kafkaServer.out (./logs without LOG_DIR)"},
		{Name: "override", Arg: "key=value", Many: true, Help: "set one key of server.properties; may be repeated"},
	},
	Examples: []string{"server.properties", "-daemon /etc/kafka/server.properties", "server.properties --override log.dirs=/data/kafka"},
}

// startCommand is kafka-server-start.
func startCommand() cli.Command {
	return cli.Command{Name: "server-start", About: "Run a node; -daemon in the background", Syntax: &startSyntax, Run: runStart}
}

func runStart(ctx context.Context, e *cli.Env, args []string) error {
	g, err := startSyntax.Parse(e, args)
	if err != nil {
		return err
	}
	if len(g.Args) != 1 {
		return &cli.Failure{Text: fmt.Sprintf("usage: %s [-daemon] server.properties [--override property=value]*", e.Name), Code: 1,
			Hint: "weir server runs a node without any file"}
	}
	f := serverFlags{overrides: g.Values("override"), logLevel: "info", logFormat: "text"}
	if !g.Has("daemon") {
		return runServer(ctx, f, g.Args)
	}
	if _, _, err := readConfig(f, g.Args, slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	return startDaemon(e, g, "server", "kafkaServer.out")
}

// startDaemon starts the node as a process of its own, which outlives the terminal.
func startDaemon(e *cli.Env, g *cli.Given, command, logFile string) error {
	exe, err := os.Executable()
	if err != nil {
		return err
	}
	dir := os.Getenv("LOG_DIR")
	if dir == "" {
		dir = "logs"
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	name := filepath.Join(dir, logFile)
	log, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666) // a node that runs may be writing to it
	if err != nil {
		return err
	}
	defer log.Close()
	args := []string{command, g.Args[0]}
	for _, o := range g.Values("override") {
		args = append(args, "--override", o)
	}
	cmd := exec.Command(exe, args...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	e.Hint("process %d, log in %s; %s-stop ends it", cmd.Process.Pid, name, cli.ProgramName(command))
	return cmd.Process.Release()
}
