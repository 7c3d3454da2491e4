package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"weir/internal/addon/zookeeper/bootstrap"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/security/login"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
	"weir/internal/ops/cli"
	"weir/internal/ops/container"
	"weir/internal/ops/tool/adopt"
)

func parseDepth(name string) (broker.Depth, error) {
	depth, known := map[string]broker.Depth{"settings": broker.CheckSettings, "keys": broker.CheckKeys, "all": broker.CheckData}[name]
	if !known {
		return 0, fmt.Errorf("--check=%s: use settings, keys or all; the file is a separate argument", name)
	}
	return depth, nil
}

// printVerdict ends weir server --check, with the exit codes of weir adopt.
func printVerdict(e *cli.Env, v broker.Verdict, depth broker.Depth) error {
	for _, err := range v.Errors {
		for line := range strings.SplitSeq("error: "+err.Error(), "\n") {
			e.Println(line)
		}
	}
	for _, risk := range v.Risks {
		e.Printf("risk: %v\n", risk)
	}
	for _, err := range v.WrongHosts {
		e.Printf("warning: %v\n", err)
	}
	for _, what := range v.Unchecked {
		e.Printf("not checked: %s\n", what)
	}
	preventsStart := func(err error) bool { return !errors.Is(err, login.ErrNoProviderKeys) }
	switch {
	case slices.ContainsFunc(v.Errors, preventsStart):
		e.Println("Stop: this node would not start.")
		return cli.Exit(int(adopt.Broken))
	case len(v.Errors) > 0:
		e.Println("Stop: this node would accept no OAuth token. That alone does not prevent its start.")
		return cli.Exit(int(adopt.Broken))
	case len(v.Risks) > 0:
		e.Println("Caution: this node would start, but the cluster may not serve.")
		return cli.Exit(int(adopt.Risk))
	case len(v.WrongHosts) > 0 && depth == broker.CheckData:
		e.Println("This node can start, but clients that verify host names will refuse its certificate.")
	case depth == broker.CheckSettings:
		e.Println("The settings are valid. Keys, logins, directories and addresses were not checked.")
	case depth == broker.CheckKeys:
		e.Println("The settings, keys and logins are valid. Directories and addresses were not checked.")
	default:
		e.Println("Go: this node can start.")
	}
	return nil
}

// checkServer is runServer without its writes.
func checkServer(f serverFlags, args []string, depth broker.Depth) broker.Verdict {
	logs, err := newLoggers(f.logLevel, f.logFormat)
	if _, badRelease := chooseRelease(f.release); err != nil || badRelease != nil {
		return broker.Verdict{Errors: []error{cmp.Or(err, badRelease)}}
	}
	logger := logs.Logger(loggers.Root)
	static, node, isMember, err := readAnyNode(f, args, logger)
	if err != nil {
		return broker.Verdict{Errors: []error{err}}
	}
	o := checkOptions(static, node, slog.DiscardHandler)
	o.Loggers = logs
	if depth < broker.CheckData {
		scope := broker.Scope{Depth: depth}
		if os.Getenv(container.PodSuperUserVariable) != "" {
			scope.Metadata = image.New()
		}
		return broker.Check(o, scope)
	}
	switch {
	case isMember || static.JoinsByZooKeeper():
		err = cmp.Or(format.CheckAdoption(o.FS, node.MetadataDir, static.Authorizer()), newBootstrap(o.FS, nil, logger).CheckDirectories(node))
	case f.fromEnv:
		_, err = planFormat(o.FS, static, node, os.Getenv(clusterIDVariable))
	}
	if err != nil || (isMember || f.formatsItself(static, args)) && isUnformatted(o.FS, node) {
		depth = broker.CheckUnformatted
	}
	v := broker.Check(o, broker.Scope{Depth: depth})
	for i := range v.Errors {
		v.Errors[i] = advise(v.Errors[i], node, args)
	}
	if err != nil {
		v.Errors = append(v.Errors, err)
	}
	checkMachine(&v, static, node)
	if static.JoinsByZooKeeper() {
		v.Unchecked = append(v.Unchecked, "the controllers at zookeeper.connect, and the login there")
	}
	return v
}

// readAnyNode also reads the settings of a controller in ZooKeeper's place, and reports whether the node is one.
func readAnyNode(f serverFlags, args []string, logger *slog.Logger) (static *config.Static, node *config.Node, isMember bool, err error) {
	var ensemble *bootstrap.Ensemble
	switch {
	case len(args) == 1 && isEnsembleFile(args[0]):
		ensemble, node, err = readEnsemble(args[0], f.overrides, logger)
	case len(args) == 0 && f.fromEnv && isZooKeeperService(vfs.OS(), logger):
		ensemble, node, err = readZooKeeperService(vfs.OS(), f.overrides, logger)
	default:
		static, node, err = readConfig(f, args, logger)
		return static, node, false, err
	}
	if err != nil {
		return nil, nil, true, err
	}
	return ensemble.Static, node, true, absolute(node)
}

// checkMachine covers what a start learns by writing and binding.
func checkMachine(v *broker.Verdict, static *config.Static, node *config.Node) {
	if err := checkWritable(node.MetadataDir); err != nil {
		v.Errors = append(v.Errors, err)
	}
	for _, dir := range node.LogDirs {
		if err := checkWritable(dir); err != nil && dir != node.MetadataDir {
			v.Risks = append(v.Risks, err)
		}
	}
	if err := checkVoterPort(node); err != nil {
		v.Risks = append(v.Risks, err)
	}
	listeners := slices.Clone(node.Listeners)
	if l := node.MetricsListener; l != nil {
		listeners = append(listeners, config.Listener{Name: "for metrics", Host: l.Host, Port: l.Port})
	}
	if l, _ := static.RegistryListener(); l != nil && node.Broker { // reading the settings has reported the error
		listeners = append(listeners, config.Listener{Name: "for the schema registry", Host: l.Host, Port: l.Port})
	}
	var inUse []string
	for _, l := range listeners {
		switch socket, err := net.Listen("tcp", net.JoinHostPort(strings.Trim(l.Host, "[]"), strconv.Itoa(l.Port))); {
		case err == nil:
			socket.Close()
		case !errors.Is(err, unix.EADDRINUSE) || !isRunning(node):
			v.Errors = append(v.Errors, fmt.Errorf("listener %s: %w", l.Name, err))
		default:
			inUse = append(inUse, strconv.Itoa(l.Port))
		}
	}
	if inUse != nil {
		v.Unchecked = append(v.Unchecked, "whether the running node or another process holds these ports: "+strings.Join(inUse, ", "))
	}
}

// isRunning reports whether a process has locked one of the node's directories. It does not take the lock.
func isRunning(node *config.Node) bool {
	return slices.ContainsFunc(node.LogDirs, func(dir string) bool {
		fd, err := unix.Open(filepath.Join(dir, ".lock"), unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return false
		}
		defer unix.Close(fd)
		lock := unix.Flock_t{Type: unix.F_WRLCK}
		return unix.FcntlFlock(uintptr(fd), unix.F_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
	})
}

// checkVoterPort is not part of a start, which would then warn wherever that port is forwarded.
func checkVoterPort(node *config.Node) error {
	for _, voter := range node.QuorumVoters {
		serves := func(l config.Listener) bool {
			return l.Port == voter.Port && slices.Contains(node.ControllerListeners, l.Name)
		}
		if voter.ID == node.NodeID && !slices.ContainsFunc(slices.Concat(node.Listeners, node.ControllerAddresses), serves) {
			return fmt.Errorf("controller.quorum.voters gives this node the port %d, which no controller listener has; "+
				"if that port is forwarded, name it in advertised.listeners", voter.Port)
		}
	}
	return nil
}

// checkWritable checks a directory and the first entries that a start opens, or the parent in which it would be created.
func checkWritable(dir string) error {
	for _, path := range []string{dir, filepath.Join(dir, ".lock"), filepath.Join(dir, metalog.PartitionDir)} {
		err := unix.Access(path, unix.W_OK)
		for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
			path = filepath.Dir(path)
			err = unix.Access(path, unix.W_OK)
		}
		if err != nil {
			return fmt.Errorf("this user cannot write to %s: %w", path, err)
		}
	}
	return nil
}
