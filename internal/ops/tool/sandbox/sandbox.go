// Package sandbox is weir sandbox, which runs a program with a temporary cluster.
//
// The nodes run in this process, so they cannot outlive it. If it is killed, a second process, the guard, ends the
// program and removes the data.
package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"weir/internal/node/broker/localcluster"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// FailureCode is the exit code for a failure of the sandbox itself, as in env and timeout.
const FailureCode = 125

const (
	bootstrapVariable = "KAFKA_BOOTSTRAP_SERVERS"
	scramVariable     = "KAFKA_SASL_BOOTSTRAP_SERVERS"
	registryVariable  = "SCHEMA_REGISTRY_URL"
)

// Options configures Run.
type Options struct {
	Program    []string // with its arguments
	Nodes      int
	Registry   bool
	SCRAM      bool     // add a listener on which clients log in
	Authorizer bool     // check the ACLs of clients that log in
	Overrides  []string // key=value
	LogFile    string
	GuardArgs  []string // make this executable call Guard

	// Prepare, unless nil, changes the cluster before the program starts.
	Prepare func(ctx context.Context, bootstrap string) error
}

// Run starts the cluster, runs the program and removes the cluster. The outcome is valid even with an error.
func Run(e *cli.Env, o Options) (Outcome, error) {
	// A mistyped name should not have to wait for the cluster.
	if _, err := exec.LookPath(o.Program[0]); err != nil && !errors.Is(err, exec.ErrDot) {
		return explainStartFailure(o.Program[0], err)
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, forwardedSignals()...)
	defer signal.Stop(signals)
	outcome, err := runWithCluster(e, o, signals)
	if err != nil && outcome.Code == 0 {
		outcome.Code = FailureCode
	}
	return outcome, err
}

func runWithCluster(e *cli.Env, o Options, signals <-chan os.Signal) (_ Outcome, err error) {
	if o.Nodes < 1 || o.Nodes > localcluster.MaxNodes {
		return Outcome{}, fmt.Errorf("--nodes must be between 1 and %d", localcluster.MaxNodes)
	}
	settings, err := o.parseSettings()
	if err != nil {
		return Outcome{}, err
	}
	log, err := os.OpenFile(cmp.Or(o.LogFile, os.DevNull), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return Outcome{}, fmt.Errorf("--log: %w", err)
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	guard, err := startGuard(o.GuardArgs)
	if err != nil {
		return Outcome{}, err
	}
	defer func() { err = errors.Join(err, guard.close()) }()
	cluster := localcluster.New(localcluster.Options{
		Nodes:    o.Nodes,
		Dir:      guard.dir,
		Version:  e.Version,
		Registry: o.Registry,
		SCRAM:    o.SCRAM,
		Settings: settings,
		Log:      func(node int32) io.Writer { return nodeLog{log, node} },
		Warn:     func(message string) { e.Errorf("%s", message) },
	})
	defer func() { err = errors.Join(err, cluster.Close()) }()

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ready := make(chan error)
	go func() { ready <- o.startCluster(ctx, cluster) }()
	select {
	case sig := <-signals:
		cancel()
		<-ready //nolint:errcheck // the start was cancelled
		return endedBy(sig.(syscall.Signal)), nil
	case err := <-ready:
		if err != nil {
			return Outcome{}, err
		}
	}
	return runProgram(o.Program, o.buildEnvironment(cluster), signals, guard)
}

// IsTiered reports whether the overrides give the cluster remote storage.
func (o Options) IsTiered() bool {
	settings, err := o.parseSettings() // Run reports the error
	return err == nil && strings.EqualFold(strings.TrimSpace(settings["remote.log.storage.system.enable"]), "true")
}

func (o Options) parseSettings() (map[string]string, error) {
	settings := map[string]string{}
	if o.Authorizer {
		settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	}
	for _, override := range o.Overrides {
		key, value, ok := strings.Cut(override, "=")
		key = strings.TrimSpace(key)
		switch {
		case !ok:
			return nil, fmt.Errorf("--override %s is not of the form key=value", key)
		case localcluster.IsReserved(key):
			return nil, fmt.Errorf("--override: the sandbox chooses %s itself", key)
		}
		settings[key] = value
	}
	if settings["authorizer.class.name"] != "" {
		// The nodes do not log in to each other.
		settings["super.users"] = strings.TrimSuffix("User:ANONYMOUS;"+settings["super.users"], ";")
	}
	return settings, nil
}

func (o Options) startCluster(ctx context.Context, cluster *localcluster.Cluster) error {
	if err := cluster.Start(ctx); err != nil {
		return err
	}
	if o.Prepare == nil {
		return nil
	}
	if err := o.Prepare(ctx, cluster.Nodes()[0].Addr()); err != nil {
		return err
	}
	return cluster.AwaitMetadata(ctx)
}

func (o Options) buildEnvironment(cluster *localcluster.Cluster) []string {
	var open, scram []string
	for _, n := range cluster.Nodes() {
		open = append(open, n.Addr())
		scram = append(scram, n.SCRAMAddr())
	}
	// Inherited values would name another cluster.
	env := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return name == client.ProfileVariable || name == scramVariable || name == registryVariable
	})
	bootstrap := strings.Join(open, ",")
	env = append(env, bootstrapVariable+"="+bootstrap, client.BootstrapVariable+"="+bootstrap)
	if o.SCRAM {
		env = append(env, scramVariable+"="+strings.Join(scram, ","))
	}
	if o.Registry {
		env = append(env, registryVariable+"="+cluster.Nodes()[0].RegistryURL())
	}
	return env
}

// nodeLog puts a node's id before each of its log lines.
type nodeLog struct {
	file *os.File
	node int32
}

func (l nodeLog) Write(line []byte) (int, error) {
	if _, err := fmt.Fprintf(l.file, "[node %d] %s", l.node, line); err != nil {
		return 0, err
	}
	return len(line), nil
}
