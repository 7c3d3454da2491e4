package main

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"weir/internal/addon/zookeeper/discover"
	"weir/internal/common/base/escape"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/kafka/stop"
)

func zkServerSyntax() *cli.Jopt {
	return &cli.Jopt{
		About: "Starts, stops or asks the controller of a zoo.cfg. The arguments are start, start-foreground, stop, restart or status, " +
			"and optionally the file. Without one, it is $ZOOCFG or zoo.cfg, in $ZOOCFGDIR or in the conf folder beside the script's folder.",
		TakesArgs: true,
		Options:   []cli.Option{{Name: "config", Arg: "dir", Help: "the folder of the file"}},
		Examples:  []string{"start", "status conf/zoo1.cfg", "--config /etc/zookeeper stop"},
	}
}

func zkServerCommand() cli.Command {
	return cli.NewCommand("zkServer", "Start, stop or ask a controller in ZooKeeper's place", zkServerSyntax, runZKServer)
}

func runZKServer(ctx context.Context, e *cli.Env, g *cli.Given) error {
	usage := cli.Failf("Usage: %s [--config <conf-dir>] {start|start-foreground|stop|restart|status} [file]", e.Name)
	if len(g.Args) == 0 || len(g.Args) > 2 {
		return usage
	}
	file, named := findZooConfig(g)
	action, ok := map[string]func() error{
		"start":            func() error { return startZKServer(ctx, e, file) },
		"start-foreground": func() error { return execZKServer(file) },
		"stop":             func() error { return stopZKServer(ctx, e, file) },
		"status":           func() error { return showZKStatus(ctx, e, file) },
		"restart": func() error {
			if _, _, err := readEnsemble(file, nil, slog.New(slog.DiscardHandler)); err != nil {
				return err // a mistake in the file must not leave the controller stopped
			}
			if err := stopZKServer(ctx, e, file); err != nil {
				return err
			}
			return startZKServer(ctx, e, file)
		},
	}[g.Args[0]]
	if !ok {
		return usage
	}
	switch _, err := os.Stat(file); {
	case errors.Is(err, fs.ErrNotExist) && !named && g.Args[0] == "status": // a container's health check; its settings are variables
		return showZKMode(ctx, e, "localhost", "2181")
	case err != nil:
		return &cli.Failure{Text: escape.Sprintf("Cannot read the configuration: %v", err), Hint: "name the file after the action, or its folder with --config", Code: 1}
	}
	e.Errorf("Using config: %s", file)
	return action()
}

// findZooConfig returns the configuration file, and whether the user has said where it is.
func findZooConfig(g *cli.Given) (file string, named bool) {
	dir, name := cmp.Or(g.Value("config"), os.Getenv("ZOOCFGDIR")), os.Getenv("ZOOCFG")
	if len(g.Args) > 1 {
		name = g.Args[1]
	}
	if strings.ContainsRune(name, filepath.Separator) {
		return name, true
	}
	named = dir != "" || name != ""
	if dir == "" {
		script, err := exec.LookPath(os.Args[0])
		if err != nil {
			script = os.Args[0]
		}
		dir = filepath.Join(filepath.Dir(script), "..", "conf")
	}
	file = filepath.Join(dir, cmp.Or(name, "zoo.cfg"))
	if _, err := os.Stat(file); err != nil && name != "" { // then it is in the working directory
		return name, true
	}
	return file, named
}

func startZKServer(ctx context.Context, e *cli.Env, file string) error {
	running, err := stop.FindZooKeepers(file)
	if err != nil {
		return err
	}
	if len(running) > 0 {
		e.Printf("Starting zookeeper ... already running as process %d.\n", running[0])
		return cli.Exit(1)
	}
	if dir := os.Getenv("ZOO_LOG_DIR"); dir != "" {
		if err := os.Setenv("LOG_DIR", dir); err != nil {
			return err
		}
	}
	if err := zooKeeperStartCommand().Run(ctx, e, []string{"-daemon", "--", file}); err != nil {
		e.Println("Starting zookeeper ... FAILED TO START")
		return err
	}
	e.Println("Starting zookeeper ... STARTED")
	return nil
}

// execZKServer replaces the process, so that the stop commands find the file on its command line.
func execZKServer(file string) error {
	exe, err := os.Executable()
	if err != nil {
		return err
	}
	return syscall.Exec(exe, []string{"zookeeper-server-start", "--", file}, os.Environ())
}

func stopZKServer(ctx context.Context, e *cli.Env, file string) error {
	stopped, err := stop.EndZooKeepers(ctx, e, file)
	switch {
	case err != nil:
		return err
	case stopped:
		e.Println("Stopping zookeeper ... STOPPED")
	default:
		e.Println("Stopping zookeeper ... no zookeeper to stop")
		e.Hint("no Weir controller runs with this file; a real ZooKeeper is stopped by its own script")
	}
	return nil
}

func showZKStatus(ctx context.Context, e *cli.Env, file string) error {
	ensemble, _, err := readEnsemble(file, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	listener, _ := ensemble.Static.Raw("weir.zookeeper.listener")
	host, port, err := net.SplitHostPort(listener)
	if err != nil {
		return err
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	return showZKMode(ctx, e, host, port)
}

func showZKMode(ctx context.Context, e *cli.Env, host, port string) error {
	e.Printf("Client port found: %s. Client address: %s. Client SSL: false.\n", port, host)
	status, err := discover.Status(ctx, net.JoinHostPort(host, port))
	for line := range strings.Lines(status) {
		if strings.HasPrefix(line, "Mode: ") {
			e.Println(escape.Text(strings.TrimSpace(line)))
			return nil
		}
	}
	e.Println("Error contacting service. It is probably not running.")
	if err == nil {
		err = discover.Identify(ctx, net.JoinHostPort(host, port))
	}
	if err != nil {
		e.Hint("%v", err)
	}
	return cli.Exit(1)
}
