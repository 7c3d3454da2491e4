package stop

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/common/config"
)

// node is a process that serves Kafka's protocol. Its id and roles are those of its configuration, "" where they are not known.
type node struct {
	pid       int
	id, roles string
}

func (n node) String() string {
	if n.id == "" {
		return fmt.Sprintf("process %d", n.pid)
	}
	return fmt.Sprintf("node %s (%s, process %d)", n.id, n.roles, n.pid)
}

// process is a running program of this machine.
type process struct {
	pid  int
	args []string               // never empty
	cwd  func() (string, error) // a path that leads to its working directory
}

// nodes finds them by their command lines.
func nodes(processes func() ([]process, error), match func(process) (node, bool)) ([]node, error) {
	all, err := processes()
	if err != nil {
		return nil, fmt.Errorf("listing processes: %w", err)
	}
	var out []node
	for _, p := range all {
		if n, ok := match(p); ok {
			n.pid = p.pid
			out = append(out, n)
		}
	}
	return out, nil
}

func matchKafkaNode(p process) (n node, ok bool) {
	rest, ok := served(p.args)
	if ok {
		n.read(p.cwd, rest)
	}
	return n, ok
}

// served returns the arguments of a node, and whether args start one.
func served(args []string) ([]string, bool) {
	program := strings.TrimSuffix(filepath.Base(args[0]), ".sh")
	if i := slices.Index(args, "kafka.Kafka"); i > 0 && program == "java" {
		return args[i+1:], true
	}
	switch {
	case program == "kafka-server-start":
		return args[1:], true
	case strings.HasPrefix(program, "weir") && len(args) > 1 && (args[1] == "server" || args[1] == "server-start"):
		return args[2:], true
	}
	return nil, false
}

// resolvePath returns a path to the file that another process's argument names.
func resolvePath(cwd func() (string, error), arg string) (string, error) {
	if filepath.IsAbs(arg) {
		return arg, nil
	}
	dir, err := cwd()
	if err != nil {
		return "", err
	}
	return dir + "/" + arg, nil // not Join: it would resolve ".." before a link is followed
}

// read takes id and roles from the node's file and what the command line sets beside it. A Weir without a file has both roles
// and the id 1.
func (n *node) read(cwd func() (string, error), args []string) {
	settings := map[string]string{"node.id": "1", "process.roles": "broker,controller"}
	overrides := map[string]string{}
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if !strings.HasPrefix(arg, "-") {
			path, err := resolvePath(cwd, arg)
			if err != nil {
				return
			}
			text, err := os.ReadFile(path)
			if err == nil {
				settings, err = config.Properties(path, string(text))
			}
			if err != nil { // of another user, say: it may be stopped by those who can, but not by its id
				return
			}
			continue
		}
		flag, value, attached := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if flag == "from-env" { // its id is in its environment
			return
		}
		if !attached && flag != "daemon" && flag != "" && i+1 < len(args) { // all other flags of a node take a value
			i++
			value = args[i]
		}
		if key, value, ok := strings.Cut(value, "="); ok && flag == "override" {
			overrides[strings.TrimSpace(key)] = value
		}
	}
	maps.Copy(settings, overrides)
	n.id = strings.TrimSpace(cmp.Or(settings["node.id"], settings["broker.id"]))
	n.roles = strings.ReplaceAll(settings["process.roles"], " ", "")
	if n.roles == "" && settings["zookeeper.connect"] != "" {
		n.roles = "broker"
	}
}
