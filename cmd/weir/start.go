package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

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
	static, _, err := readConfig(f, g.Args, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	return startDaemon(e, g, "server", "kafkaServer.out", static.JoinsByZooKeeper())
}

// startDaemon starts the node as a process of its own, which outlives the terminal. With watch, it reports a start that
// fails at once: the mistakes in ZooKeeper-era files show only when the node has looked at its directories and its cluster.
func startDaemon(e *cli.Env, g *cli.Given, command, logFile string, watch bool) error {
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
	logged, err := log.Seek(0, io.SeekEnd)
	if err != nil { // a pipe or terminal cannot be read back
		watch = false
	}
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
	if watch && failsWithin(cmd, time.Second) {
		text := "The node did not start (" + cmd.ProcessState.String() + ")" + errorsIn(name, logged)
		return &cli.Failure{Text: text, Hint: "log in " + name, Code: 1}
	}
	e.Hint("process %d, log in %s; %s-stop ends it", cmd.Process.Pid, name, cli.ProgramName(command))
	return nil
}

func failsWithin(cmd *exec.Cmd, limit time.Duration) bool {
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	select {
	case err := <-exited:
		return err != nil
	case <-time.After(limit):
		return false
	}
}

// errorsIn returns the lines after an offset that are not log records, each after a line break. Other nodes may write there too.
func errorsIn(name string, offset int64) string {
	const maxBytes = 1 << 20
	file, err := os.Open(name)
	if err != nil {
		return "\n" + err.Error()
	}
	defer file.Close() //nolint:errcheck // only read
	var out strings.Builder
	for lines := bufio.NewScanner(io.NewSectionReader(file, offset, maxBytes)); lines.Scan(); {
		if !strings.HasPrefix(lines.Text(), "time=") {
			out.WriteString("\n" + lines.Text())
		}
	}
	return out.String()
}
