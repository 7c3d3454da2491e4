package zkshell

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"weir/internal/addon/zookeeper/discover"
	"weir/internal/addon/zookeeper/jute"
	"weir/internal/common/base/escape"
	"weir/internal/ops/cli"
)

var errQuit = errors.New("quit")

type command struct {
	name    string
	usage   string
	flags   string // letters
	minArgs int    // the path counts
	maxArgs int    // with the trailing "watch" or version of ZooKeeper 3.4
	writes  bool
	run     func(*shell, call) error
}

func commands() []command {
	return []command{
		{"ls", "[-s] [-w] [-R] path", "swR", 1, 2, false, (*shell).list},
		{"ls2", "path [watch]", "", 1, 2, false, func(s *shell, c call) error { c.flags += "s"; return s.list(c) }},
		{"get", "[-s] [-w] path", "sw", 1, 2, false, (*shell).get},
		{"stat", "[-w] path", "w", 1, 2, false, (*shell).stat},
		{"sync", "path", "", 1, 1, false, (*shell).sync},
		{"create", "[-s] [-e] path [data]", "se", 1, 2, true, (*shell).create},
		{"set", "[-s] [-v version] path data", "sv", 2, 3, true, (*shell).set},
		{"delete", "[-v version] path", "v", 1, 2, true, (*shell).delete},
	}
}

func commandList() escape.Lines {
	var b strings.Builder
	b.WriteString("commands:\n")
	for _, c := range commands() {
		b.WriteString("  " + c.name + " " + c.usage + "\n")
	}
	return escape.Lines(b.String() + "  help\n  quit\n")
}

// call is a parsed command.
type call struct {
	flags   string
	path    string // with the chroot
	data    []byte
	version int32
}

func (c call) has(flag string) bool { return strings.Contains(c.flags, flag) }

func (s *shell) execute(ctx context.Context, words []string) error {
	switch words[0] {
	case "quit":
		return errQuit
	case "help":
		s.print("%s", commandList())
		return nil
	case "rmr", "deleteall":
		return &cli.Failure{
			Text: "Command not found: " + words[0], Code: 1,
			Hint: "the znodes are a view of the cluster, so no subtree can be removed; delete a topic with kafka-topics.sh --zookeeper ADDRESS --delete --topic NAME, " +
				"and a group with kafka-consumer-groups.sh --delete",
		}
	}
	all := commands()
	i := slices.IndexFunc(all, func(c command) bool { return c.name == words[0] })
	if i < 0 {
		return &cli.Failure{Text: "Command not found: " + escape.Text(words[0]), Hint: "help lists the commands", Code: 1}
	}
	c, err := all[i].parse(words[1:])
	if err != nil {
		return err
	}
	if all[i].writes {
		if err := s.checkServer(ctx); err != nil {
			return err
		}
	}
	typed := c.path
	if c.path = s.chroot + typed; typed == "/" && s.chroot != "" {
		c.path = s.chroot
	}
	return explain(all[i].run(s, c), typed)
}

func (cmd command) parse(words []string) (call, error) {
	c, version := call{}, "-1"
	usage := cli.Failf("%s %s", cmd.name, cmd.usage)
	var args []string
	for i := 0; i < len(words); i++ {
		flag, isFlag := strings.CutPrefix(words[i], "-")
		switch {
		case !isFlag || len(flag) != 1 || !strings.Contains(cmd.flags, flag):
			args = append(args, words[i])
		case flag == "v" && i+1 == len(words):
			return c, usage
		case flag == "v":
			i++
			version = words[i]
		default:
			c.flags += flag
		}
	}
	if len(args) < cmd.minArgs || len(args) > cmd.maxArgs || strings.HasPrefix(args[0], "-") {
		return c, usage
	}
	c.path, args = args[0], args[1:]
	if len(args) > 0 && (cmd.name == "create" || cmd.name == "set") {
		c.data, args = []byte(args[0]), args[1:]
	}
	if len(args) > 0 && cmd.writes {
		version = args[0]
	} else if len(args) > 0 {
		c.flags += "w"
	}
	n, err := strconv.ParseInt(version, 10, 32)
	switch c.version = int32(n); {
	case err != nil:
		return c, cli.Failf("The version %s is not a number", version)
	case !strings.HasPrefix(c.path, "/"):
		return c, cli.Failf("Path must start with / character")
	case !jute.ValidPath(c.path) && (cmd.name != "create" || !c.has("s") || !jute.ValidPath(c.path+"0")):
		return c, cli.Failf("Invalid path string %q", c.path)
	}
	return c, nil
}

// checkServer keeps writes away from a real ZooKeeper.
func (s *shell) checkServer(ctx context.Context) error {
	server := s.conn.Server()
	if err := discover.Identify(ctx, server); errors.As(err, new(*discover.ForeignError)) {
		return cli.Failf("%v", err)
	} else if err != nil {
		return cli.Failf("Nothing was changed, because %s could not be identified: %v", server, err)
	}
	return nil
}

// explain returns the text of ZooKeeper's shell for an error.
func explain(err error, typed string) error {
	const seeLog = "the node's log says why, and what to use instead"
	failure := func(text, hint string) error {
		return &cli.Failure{Text: text + escape.Text(typed), Hint: hint, Code: 1, Cause: err}
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, zk.ErrNoNode):
		return failure("Node does not exist: ", "")
	case errors.Is(err, zk.ErrNodeExists):
		return failure("Node already exists: ", "")
	case errors.Is(err, zk.ErrNotEmpty):
		return failure("Node not empty: ", "")
	case errors.Is(err, zk.ErrBadVersion):
		return failure("version No is not valid : ", "")
	case errors.Is(err, zk.ErrNoAuth):
		return failure("Insufficient permission : ", seeLog)
	case errors.Is(err, zk.ErrBadArguments):
		return failure("Arguments are not valid : ", seeLog)
	}
	return failure(escape.Text(err.Error())+": ", "the node's log may say why")
}

func (s *shell) relative(full string) string { return cmp.Or(strings.TrimPrefix(full, s.chroot), "/") }

func (s *shell) children(full string, watch bool) (names []string, stat *zk.Stat, err error) {
	if watch {
		names, stat, _, err = s.conn.ChildrenW(full)
	} else {
		names, stat, err = s.conn.Children(full)
	}
	slices.Sort(names)
	return names, stat, err
}

func (s *shell) list(c call) error {
	names, stat, err := s.children(c.path, c.has("w"))
	if err != nil {
		return err
	}
	if c.has("R") {
		s.print("%s\n", s.relative(c.path))
		return s.listBelow(c.path, names, c.has("w"))
	}
	s.print("[%s]\n", strings.Join(names, ", "))
	if c.has("s") {
		s.printStat(stat)
	}
	return nil
}

// listBelow prints all children of a node before it descends, as ZooKeeper's shell does.
func (s *shell) listBelow(parent string, names []string, watch bool) error {
	for _, name := range names {
		s.print("%s\n", s.relative(path.Join(parent, name)))
	}
	for _, name := range names {
		child := path.Join(parent, name)
		below, _, err := s.children(child, watch)
		if err == nil {
			err = s.listBelow(child, below, watch)
		}
		if err != nil && !errors.Is(err, zk.ErrNoNode) { // deleted meanwhile
			return err
		}
	}
	return nil
}

func (s *shell) get(c call) (err error) {
	var data []byte
	var stat *zk.Stat
	if c.has("w") {
		data, stat, _, err = s.conn.GetW(c.path)
	} else {
		data, stat, err = s.conn.Get(c.path)
	}
	if err != nil {
		return err
	}
	if data == nil {
		data = []byte("null")
	}
	s.print("%s\n", escape.Lines(data))
	if c.has("s") {
		s.printStat(stat)
	}
	return nil
}

func (s *shell) stat(c call) (err error) {
	var exists bool
	var stat *zk.Stat
	if c.has("w") {
		exists, stat, _, err = s.conn.ExistsW(c.path)
	} else {
		exists, stat, err = s.conn.Exists(c.path)
	}
	if err != nil || !exists {
		return cmp.Or(err, zk.ErrNoNode)
	}
	s.printStat(stat)
	return nil
}

func (s *shell) printStat(stat *zk.Stat) {
	date := func(ms int64) string { return time.UnixMilli(ms).Format("Mon Jan 02 15:04:05 MST 2006") }
	s.print("cZxid = %#x\nctime = %s\nmZxid = %#x\nmtime = %s\npZxid = %#x\ncversion = %d\ndataVersion = %d\naclVersion = %d\n"+
		"ephemeralOwner = %#x\ndataLength = %d\nnumChildren = %d\n",
		stat.Czxid, date(stat.Ctime), stat.Mzxid, date(stat.Mtime), stat.Pzxid, stat.Cversion, stat.Version, stat.Aversion,
		uint64(stat.EphemeralOwner), stat.DataLength, stat.NumChildren)
}

func (s *shell) sync(c call) error {
	_, err := s.conn.Sync(c.path)
	if err == nil {
		s.print("Sync is OK\n")
	}
	return err
}

func (s *shell) create(c call) error {
	var flags int32
	if c.has("e") {
		flags |= zk.FlagEphemeral
	}
	if c.has("s") {
		flags |= zk.FlagSequence
	}
	created, err := s.conn.Create(c.path, c.data, flags, zk.WorldACL(zk.PermAll))
	if err == nil {
		s.env.Errorf("Created %s", s.relative(created))
	}
	return err
}

func (s *shell) set(c call) error {
	stat, err := s.conn.Set(c.path, c.data, c.version)
	if err == nil && c.has("s") {
		s.printStat(stat)
	}
	return err
}

func (s *shell) delete(c call) error { return s.conn.Delete(c.path, c.version) }
