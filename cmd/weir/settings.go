package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"slices"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/container"
)

const defaultPort = 9092

// defaultProperties is the node that `weir server` starts without a file. Its controller takes the port after the clients'.
func defaultProperties(port int) []byte {
	return fmt.Appendf(nil, `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:%[1]d,CONTROLLER://127.0.0.1:%[2]d
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:%[2]d
log.dirs=weir-data
`, port, port+1)
}

// readConfig reads the node's settings, logs the warnings, and returns all errors at once.
func readConfig(f serverFlags, args []string, logger *slog.Logger) (*config.Static, *config.Node, error) {
	in, err := readInput(f, args)
	if err != nil {
		return nil, nil, err
	}
	var report *config.Report
	if f.fromEnv {
		report, err = checkInContainer(in, logger)
	} else {
		report = client.Host().Check(in)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, w := range report.Warnings {
		logger.Warn(w.String())
	}
	if err := report.Err(); err != nil {
		if n := len(report.Problems); n > 1 {
			err = fmt.Errorf("%d errors in the configuration:\n%w", n, err)
		}
		if f.usesDefaults(args) && slices.ContainsFunc(report.Problems, concernsListeners) {
			err = addHint(err, "to change only the port, use --port")
		}
		if f.fromEnv {
			err = container.AdviseOnController(err, report)
		}
		return nil, nil, err
	}
	if !f.fromEnv {
		unread := report.Static.UnreadVariables(os.Environ())
		if os.Getenv(clusterIDVariable) != "" && len(args) == 0 {
			unread = append(unread, clusterIDVariable)
		}
		if len(unread) > 0 {
			logger.Warn("these environment variables have no effect without weir server --from-env", "variables", strings.Join(unread, ","))
		}
	}
	first := report.Node.MetadataDir
	if format.LocateMetadata(vfs.OS(), report.Static, report.Node); report.Node.MetadataDir != first {
		logger.Info("the metadata log is not in the first of log.dirs; Apache Kafka would need metadata.log.dir", "dir", report.Node.MetadataDir)
	}
	return report.Static, report.Node, absolute(report.Node)
}

func (f serverFlags) usesDefaults(args []string) bool { return len(args) == 0 && !f.fromEnv }

func (f serverFlags) formatsItself(static *config.Static, args []string) bool {
	return len(args) == 0 || f.fromEnv || static.JoinsByZooKeeper()
}

func readInput(f serverFlags, args []string) (in config.Input, err error) {
	in.Overrides = f.overrides
	if f.fromEnv {
		in.Environ = append([]string{}, os.Environ()...)
	}
	switch variables := container.Read(in.Environ); {
	case variables[container.PodPropertiesVariable] != "":
		in.Name = container.PodPropertiesVariable
		in.Text, err = variables.PodProperties()
		return in, err
	case f.usesDefaults(args):
		if f.port < 1 || f.port >= math.MaxUint16 {
			return in, fmt.Errorf("--port %d: use 1 to %d", f.port, math.MaxUint16-1)
		}
		in.Name, in.Text = "defaults", defaultProperties(f.port)
		return in, nil
	case len(args) == 0:
		in.Name = config.ImageFile
		if in.Text, err = os.ReadFile(in.Name); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		return in, err
	}
	in.Name = args[0]
	if in.Text, err = os.ReadFile(in.Name); errors.Is(err, fs.ErrNotExist) {
		if key, _, ok := strings.Cut(in.Name, "="); ok { // the value may be a password
			return in, fmt.Errorf("%s=…: no such file; a single key is set by --override key=value", key)
		}
		if f.registry != "" && strings.Contains(in.Name, ":") {
			return in, fmt.Errorf("%s: no such file; for the registry's address, write --registry=%[1]s", in.Name)
		}
		return in, fmt.Errorf("%s: no such file; run `weir server` without one for a node with defaults", in.Name)
	}
	if err == nil && isEnsemble(in.Text) && len(f.overrides) == 0 {
		err = fmt.Errorf("%s has dataDir and no process.roles: ZooKeeper's file is started by zookeeper-server-start.sh", in.Name)
	}
	return in, err
}

// levelOfLog4j returns the --log-level for a level of Log4j.
func levelOfLog4j(name string) (string, error) {
	switch level := strings.ToLower(strings.TrimSpace(name)); level {
	case "all", "trace":
		return "debug", nil
	case "debug", "info", "warn", "error":
		return level, nil
	case "fatal", "off":
		return "error", nil
	}
	return "", fmt.Errorf("KAFKA_LOG4J_ROOT_LOGLEVEL=%q: use DEBUG, INFO, WARN or ERROR", name)
}

func concernsListeners(problem *config.Error) bool {
	keys := []string{"listeners", "advertised.listeners", "controller.listener.names", "inter.broker.listener.name"}
	return slices.Contains(keys, problem.Key)
}
