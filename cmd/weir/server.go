package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/broker"
	"weir/internal/node/broker/registryport"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
	"weir/internal/node/storage/dirs"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/container"
	"weir/internal/ops/tool/adopt"
)

type serverFlags struct {
	overrides []string
	logLevel  string
	logFormat string
	release   string
	check     string
	fromEnv   bool
	port      int
	registry  string
	console   consoleFlags
}

func serverCommand() *cobra.Command {
	var f serverFlags
	c := &cobra.Command{
		Use:   "server [server.properties]",
		Short: "Run a node: broker and controller",
		Long: `Run a node: broker and controller.

Without a file the node listens on 127.0.0.1:9092 (controller: 9093) and keeps
its data in ./weir-data, which it formats by itself. With a file, a
server.properties as Apache Kafka's, the log directories must have been
formatted: weir storage format --help. A file with zookeeper.connect and no
process.roles is a broker that joins that cluster and formats them itself.

With --from-env, KAFKA_* variables set keys as in Apache Kafka's container image
(KAFKA_LOG_DIRS is log.dirs), and empty directories are formatted with
CLUSTER_ID. With the variables of a ZooKeeper image, such as
ZOOKEEPER_CLIENT_PORT, the node is a controller in ZooKeeper's place.

With --check, nothing starts and nothing is written. The exit code is 0 if the
node can start, 1 if its cluster may not serve, and 2 if it would not start.

The log goes to standard error. SIGINT and SIGTERM start a controlled shutdown;
a second signal ends the process at once. SIGHUP is ignored, unless the log goes
to a terminal: then it starts a controlled shutdown too.`,
		Example: `  weir server
  weir server --console --registry
  weir server --check /etc/weir/server.properties
  weir server --port 19092 --override log.dirs=/var/lib/weir
  weir server /etc/weir/server.properties --log-level debug`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return fmt.Errorf("one properties file at most, not %d arguments; a single key is set by --override key=value", len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if cmd.Flags().Changed("port") && !f.usesDefaults(args) {
				return errors.New("--port is for a node without a file and without --from-env; set listeners instead")
			}
			if err := f.console.check(cmd); err != nil {
				return err
			}
			if cmd.Flags().Changed("registry") {
				f.overrides = append(f.overrides, config.KeyRegistryListener+"="+f.registry)
			}
			if level := os.Getenv("KAFKA_LOG4J_ROOT_LOGLEVEL"); f.fromEnv && level != "" && !cmd.Flags().Changed("log-level") {
				if f.logLevel, err = levelOfLog4j(level); err != nil {
					return err
				}
			}
			if !cmd.Flags().Changed("check") {
				return runServer(cmd.Context(), f, args)
			}
			depth, err := parseDepth(f.check)
			exitOnMisuse(err)
			verdict := checkServer(f, args, depth)
			runAndExit(cmd, func(_ context.Context, e *cli.Env) error { return printVerdict(e, verdict, depth) })
			return nil
		},
	}
	f.addTo(c)
	f.console.addTo(c)
	c.Flags().StringVar(&f.registry, "registry", "", "serve the schema registry at this `address`; sets "+config.KeyRegistryListener)
	c.Flags().Lookup("registry").NoOptDefVal = "127.0.0.1:8081"
	c.Flags().StringVar(&f.check, "check", "",
		"only check the node, to the `depth` of --check=settings, keys (also key stores and logins) or all")
	c.Flags().Lookup("check").NoOptDefVal = "all"
	c.Flags().BoolVar(&f.fromEnv, "from-env", false, "read KAFKA_* and CLUSTER_ID, and format empty directories")
	c.Flags().IntVar(&f.port, "port", defaultPort, "the clients' port of a node without a file; its controller takes the next one")
	return c
}

func (f *serverFlags) addTo(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.overrides, "override", nil, "set one key of server.properties: key=value (repeatable)")
	c.Flags().StringVar(&f.logLevel, "log-level", "info", "debug, info, warn or error; of single parts, while the node runs: kafka-configs --entity-type broker-loggers")
	c.Flags().StringVar(&f.logFormat, "log-format", "text", "text or json")
	c.Flags().StringVar(&f.release, "release-version", "",
		"the Kafka release, such as 4.3, for which the node formats empty directories (default: "+releaseVariable+", or the newest)")
}

// prepareFunc reads a node's settings, and formats its directories where the node does that itself.
type prepareFunc func(ctx context.Context, fsys vfs.FS, logger *slog.Logger) (*config.Static, *config.Node, error)

func runServer(ctx context.Context, f serverFlags, args []string) error {
	release, err := chooseRelease(f.release)
	if err != nil {
		return err
	}
	return runNode(ctx, f, args, func(ctx context.Context, fsys vfs.FS, logger *slog.Logger) (*config.Static, *config.Node, error) {
		if f.fromEnv && len(args) == 0 && isZooKeeperService(fsys, logger) {
			ensemble, node, err := readZooKeeperService(fsys, f.overrides, logger)
			if err != nil {
				return nil, nil, err
			}
			return prepareController(ctx, fsys, ensemble, node, release, logger)
		}
		static, node, err := readConfig(f, args, logger)
		if err == nil {
			err = advise(checkBeforeStart(static, node, f.formatsItself(static, args), logger), node, args)
		}
		switch {
		case err != nil:
			return nil, nil, err
		case static.JoinsByZooKeeper():
			return newBootstrap(fsys, release, logger).Broker(ctx, static)
		case f.fromEnv:
			if err = formatEmpty(fsys, static, node, os.Getenv(clusterIDVariable), release, logger); err == nil {
				err = awaitPodLimit(ctx, container.Read(os.Environ()), logger)
			}
			if err == nil {
				err = guardPodVolume(fsys, static, node, logger)
			}
		case len(args) == 0:
			err = formatFresh(fsys, node, release, logger)
		}
		return static, node, err
	})
}

func runNode(ctx context.Context, f serverFlags, args []string, prepare prepareFunc) error {
	defer keepSpareHeap()()
	logs, err := newLoggers(f.logLevel, f.logFormat)
	if err != nil {
		return err
	}
	logger := logs.Logger(loggers.Root)
	service := notifier{socket: os.Getenv("NOTIFY_SOCKET"), logger: logger}
	service.status("starting")
	for _, warning := range container.Read(os.Environ()).AgentWarnings() {
		logger.Warn(warning)
	}
	fsys := openDisk()
	signals, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	handleHangups(logger, stop)
	static, node, err := prepare(signals, fsys, logger)
	if err == nil {
		format.LocateMetadata(fsys, static, node) // joining a cluster yields a new node
		err = absolute(node)
	}
	if signals.Err() != nil {
		return nil // asked to stop while it waited for its cluster
	} else if err != nil {
		return err
	}
	applyMemoryLimit(static, logger)
	limits := limit.NewSet(time.Now, logs.Logger(loggers.Broker))
	f.console.options.Limits = limits
	f.console.options.MaxConnections = network.DivideSockets(connections(), static, node, f.console.enabled).Console
	web, err := f.console.listen(static, node, logger)
	if err != nil {
		return err
	}
	defer web.close()
	tuneProcess(static, logger)
	start := time.Now()
	options := broker.Options{
		Static: static, Node: node, FS: fsys, Clock: clock.System{}, Loggers: logs, OpenFiles: openFiles(), Connections: connections(),
		JavaProperties: client.Host().Properties, Version: buildVersion(), Waiting: service.status,
		Console: f.console.enabled, Limits: limits, Cores: usableCores(runtime.GOMAXPROCS(0), limit.Memory()),
	}
	b, err := broker.Start(signals, options)
	if err != nil {
		if signals.Err() != nil {
			return nil // asked to stop before it was up
		}
		return f.adviseOnStart(adopt.ExplainConflict(fsys, node, err), node, args)
	}
	f.logDirHints(b.DirErrors(), node, logger)
	logger.Info(servingMessage, "node", node.NodeID, "cluster", b.ClusterID(), "listeners", addresses(b.Addresses()),
		"pid", os.Getpid(), "took", time.Since(start).Round(time.Millisecond))
	service.ready(fmt.Sprintf("serving as node %d of cluster %s", node.NodeID, b.ClusterID()))
	if f.usesDefaults(args) {
		greet(b.Addresses())
		if url := b.RegistryURL(); url != "" {
			fmt.Printf("Serializers use schema.registry.url=%s\n\n", url)
		}
	} else if node.NodeID < config.EnsembleBaseID { // a controller in ZooKeeper's place may share its log with the broker
		logger.Info(container.ReadyPhrases(node))
	}
	if f.fromEnv && node.Broker {
		defer startTopicCreation(signals, node, logger)()
	}
	web.start(b.Addresses())
	select {
	case <-signals.Done():
		logger.Info("stopping")
	case <-b.Failed():
	}
	service.stopping()
	stop() // a second signal ends the process at once
	web.close()
	leave, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	if err := b.Shutdown(leave); err != nil {
		return adopt.ExplainConflict(fsys, node, err)
	}
	logger.Info("stopped")
	return nil
}

func tuneProcess(static *config.Static, logger *slog.Logger) {
	if err := widenTimerSlack(); err != nil {
		logger.Debug("the timer slack stays at the system's default", "err", err)
	}
	setProfileRates(static.Bool("weir.metrics.pprof.enable"))
}

// adviseOnStart is advise with the hints for a container.
func (f serverFlags) adviseOnStart(err error, node *config.Node, args []string) error {
	if f.fromEnv && sudoPrefix() == "" {
		err = adviseOnVolume(err, node)
	}
	return advise(err, node, args)
}

// logDirHints gives a directory that starts offline the hint that it would get as the only one.
func (f serverFlags) logDirHints(failures []error, node *config.Node, logger *slog.Logger) {
	for _, err := range failures {
		advised, found := errors.AsType[*hintedError](f.adviseOnStart(err, node, nil))
		if found {
			logger.Warn("a log directory is not writable; fix that and restart the node",
				"err", err, "hint", advised.hint)
		}
	}
}

// advise adds the command that helps, where there is one.
func advise(err error, node *config.Node, args []string) error {
	var unformatted *dirs.NotFormattedError
	switch {
	case errors.Is(err, syscall.EROFS) && isService():
		return addHint(err, "Weir's systemd unit cannot write below /home, /root, /usr or /etc; "+
			"for a directory there, add ReadWritePaths= with sudo systemctl edit weir")
	case errors.Is(err, syscall.EACCES) && sudoPrefix() != "":
		return adviseOnOwner(err, node, os.Geteuid())
	case errors.Is(err, syscall.EADDRINUSE) && errors.As(err, new(*registryport.BindError)):
		return addHint(err, "choose another address with --registry=HOST:PORT")
	case !errors.As(err, &unformatted):
		return err
	}
	for _, dir := range unformatted.Dirs {
		if err := format.CheckRestore(vfs.OS(), dir); err != nil {
			return err
		}
	}
	if len(args) == 1 {
		return fmt.Errorf("%w\n%s", err, cmp.Or(adviseOnBundle(args[0]), formatAdvice(node, args[0])))
	}
	return addHint(err, "the node formats its directories only while all are empty. "+
		"Check that every volume is mounted; to add a directory, run weir storage format --ignore-formatted")
}

// formatAdvice returns the format commands that suit the node's kind of quorum. An empty directory may be a replaced disk.
func formatAdvice(node *config.Node, file string) string {
	const lostDisk = `if a disk was lost, read "Replace a disk" in docs/operate/routine.md before formatting`
	format := sudoPrefix() + "weir storage format -c " + cli.Quote(file) + " -t "
	if meta, inUse := findIdentity(node); inUse {
		add := format + cli.Quote(meta.ClusterID) + " --ignore-formatted"
		if node.Controller && len(node.QuorumVoters) == 0 {
			add += " --no-initial-controllers"
		}
		return "check that every volume is mounted; " + lostDisk + "\nto add a new disk: " + add
	}
	join := "to join a cluster, with the cluster.id from another node's meta.properties: " + format + "CLUSTER_ID"
	if !node.Controller {
		return join + "\nweir cluster cluster-id --bootstrap-server HOST:PORT prints the id of a running cluster"
	}
	create := "for the first node of a new cluster: " + format + "$(weir storage random-uuid)"
	if len(node.QuorumVoters) == 0 {
		join += " --no-initial-controllers"
		create += " --standalone"
	}
	if len(node.QuorumVoters) == 0 && len(node.QuorumBootstrap) > 1 {
		create += "\nor, to start all its controllers together, use --initial-controllers as in docs/operate/cluster.md"
	}
	return lostDisk + "\n" + create + "\n" + join
}

// stopTimeout is how long a node tries to leave in good order.
const stopTimeout = 60 * time.Second

func newLoggers(level, format string) (*loggers.Set, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, fmt.Errorf("--log-level %q: use debug, info, warn or error", level)
	}
	o := &slog.HandlerOptions{Level: loggers.Everything}
	switch format {
	case "text":
		return loggers.New(slog.NewTextHandler(logOutput(), o), l), nil
	case "json":
		return loggers.New(slog.NewJSONHandler(escape.JSONWriter{To: logOutput()}, o), l), nil
	}
	return nil, fmt.Errorf("--log-format %q: use text or json", format)
}

// absolute makes the paths of the directories absolute: clients are told where
// logs lie (kafka-log-dirs) and name directories by the same path.
func absolute(node *config.Node) (err error) {
	for i, dir := range node.LogDirs {
		if node.LogDirs[i], err = filepath.Abs(dir); err != nil {
			return err
		}
	}
	node.MetadataDir, err = filepath.Abs(node.MetadataDir)
	return err
}

// openFiles is how many log files may be open at once: most of what the system
// allows, the rest is for connections.
func openFiles() int {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err != nil || r.Cur > 1<<20 {
		return 1 << 19
	}
	return int(r.Cur) / 2
}

// connections is the other half of the limit, less a reserve for the metadata log, checkpoints and outbound connections.
func connections() int {
	half := openFiles()
	return half - min(max(half/16, 64), half/2)
}

func addresses(list []image.Endpoint) string {
	var out []string
	for _, e := range list {
		out = append(out, fmt.Sprintf("%s://%s", e.Name, hostPort(e)))
	}
	return strings.Join(out, ",")
}

func hostPort(e image.Endpoint) string { return net.JoinHostPort(e.Host, fmt.Sprint(e.Port)) }

// greet tells a newcomer what to do next.
func greet(list []image.Endpoint) {
	if len(list) == 0 {
		return
	}
	at := hostPort(list[0])
	fmt.Printf(`
Weir is ready on %[1]s. Try:

  %[2]s topic create greetings -b %[1]s
  %[2]s produce greetings hello -b %[1]s
  %[2]s consume greetings -b %[1]s

Any Kafka client works: bootstrap.servers=%[1]s. Ctrl-C stops it; the data stays.

`, at, cli.Quote(os.Args[0]))
}
