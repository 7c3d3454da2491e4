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
	"slices"
	"strings"
	"syscall"
	"time"

	"weir/internal/ops/cli"
)

var startSyntax = cli.Jopt{
	About:     "Runs a node until it is stopped: weir server, under the name that Apache Kafka's scripts give it.",
	TakesArgs: true,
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

// daemonWait is short because scripts start the nodes of a quorum one by one, and the first cannot serve alone.
const daemonWait = 2 * time.Second

// startDaemon starts the node as a process of its own, which outlives the terminal, and waits briefly until it serves or fails.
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
	logged, err := log.Seek(0, io.SeekEnd)
	readable := err == nil // a pipe or terminal cannot be read back
	newLines := func() []string {
		if !readable {
			return nil
		}
		return linesAfter(name, logged)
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
	serving := func() bool {
		return slices.ContainsFunc(newLines(), func(line string) bool { // other nodes may write to the same file
			return strings.Contains(line, " msg="+servingMessage+" ") &&
				strings.Contains(line, fmt.Sprintf(" pid=%d ", cmd.Process.Pid))
		})
	}
	state := watchDaemon(cmd, serving, daemonWait)
	if state == daemonExited {
		causes := slices.DeleteFunc(newLines(), func(line string) bool { return strings.HasPrefix(line, "time=") })
		text := strings.Join(append([]string{"The node did not start (" + cmd.ProcessState.String() + ")"}, causes...), "\n")
		return &cli.Failure{Text: text, Hint: "log in " + name, Code: 1}
	}
	e.Hint("process %d is %s, log in %s; %s-stop ends it", cmd.Process.Pid, state, name, cli.ProgramName(command))
	return nil
}

// servingMessage is the log message by which a daemon tells its parent that it has started.
const servingMessage = "serving"

type daemonState string

const (
	daemonServing  daemonState = "serving"
	daemonStarting daemonState = "still starting"
	daemonExited   daemonState = "exited"
)

func watchDaemon(cmd *exec.Cmd, serving func() bool, limit time.Duration) daemonState {
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // the caller reports cmd.ProcessState
		close(exited)
	}()
	for timeout := time.After(limit); !serving(); {
		select {
		case <-exited:
			return daemonExited
		case <-timeout:
			return daemonStarting
		case <-time.After(20 * time.Millisecond):
		}
	}
	return daemonServing
}

// linesAfter returns the lines of a file after an offset, or the reason why it cannot be read.
func linesAfter(name string, offset int64) (lines []string) {
	const maxBytes = 1 << 20
	file, err := os.Open(name)
	if err != nil {
		return []string{err.Error()}
	}
	defer file.Close() //nolint:errcheck // only read
	for scanner := bufio.NewScanner(io.NewSectionReader(file, offset, maxBytes)); scanner.Scan(); {
		lines = append(lines, scanner.Text())
	}
	return lines
}
