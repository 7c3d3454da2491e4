// Package zkshell is the command zookeeper-shell. Its output is that of ZooKeeper's shell, which scripts parse: the banner,
// results and events go to standard output; failures and "Created" go to standard error.
//
//	zkshell.go   the command line, the session and reading lines
//	zkcli.go     the command line of zkCli
//	commands.go  the shell's commands
package zkshell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"weir/internal/addon/zookeeper/discover"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/textfile"
	"weir/internal/ops/cli"
)

const (
	sessionTimeout = 30 * time.Second
	connectTimeout = 10 * time.Second
	maxLineBytes   = 1 << 20
	maxDataBytes   = 64 << 20
)

// Command is zookeeper-shell.
func Command() cli.Command {
	return cli.Command{Name: "zookeeper-shell", About: "Browse the cluster as ZooKeeper's znodes", Syntax: syntax{}, Run: run}
}

type syntax struct{}

// Page implements cli.Syntax.
func (syntax) Page(name string) cli.Page {
	list := cli.List{Title: "Commands"}
	for _, c := range commands() {
		list.Entries = append(list.Entries, cli.Entry{Term: c.name, Text: c.usage})
	}
	list.Entries = append(list.Entries, cli.Entry{Term: "help", Text: "lists these commands"}, cli.Entry{Term: "quit", Text: "ends the shell"})
	return cli.Page{
		Name: name, About: "Runs one command on the ZooKeeper listener, or those on standard input.",
		Usage:    []string{name + " host:port[/path] [command]"},
		Examples: []string{name + " localhost:2181 ls /myKafka/brokers/ids"}, Lists: []cli.List{list},
	}
}

// Complete implements cli.Syntax.
func (syntax) Complete(_ string, args []string, word string) (choices cli.Completion) {
	for _, c := range commands() {
		if len(args) == 1 && strings.HasPrefix(c.name, word) {
			choices.Words = append(choices.Words, c.name+"\t"+c.usage)
		}
	}
	return choices
}

type shell struct {
	env    *cli.Env
	chroot string
	conn   *zk.Conn
	ready  chan struct{} // closed with the first session

	mu        sync.Mutex // orders output, which events also write, and guards the fields below
	connected bool
	closing   bool
	lastLog   string // of the client library, which says why it cannot connect
}

func run(ctx context.Context, e *cli.Env, args []string) error {
	switch {
	case len(args) == 0:
		return cli.Failf("USAGE: %s zookeeper_host:port[/path] [args...]", e.Name)
	case args[0] == "--help" || args[0] == "-h":
		syntax{}.Page(e.Name).WriteHelp(e.Stdout)
		return nil
	case args[0] == "--version":
		e.Println(e.Version)
		return nil
	}
	target, err := discover.Parse(args[0])
	if err != nil {
		return cli.Failf("Invalid address %s: %v", args[0], err)
	}
	e.Println("Connecting to", args[0])
	if len(args) == 1 {
		e.Printf("Welcome to ZooKeeper!\nJLine support is disabled\n")
	}
	s := &shell{env: e, chroot: target.Chroot, ready: make(chan struct{})}
	s.conn, _, err = zk.Connect(target.Servers, sessionTimeout, zk.WithLogger(s), zk.WithEventCallback(s.showEvent),
		zk.WithMaxBufferSize(maxDataBytes))
	if err != nil {
		return cli.Failf("Cannot connect to %s: %v", args[0], err)
	}
	defer s.close()
	defer context.AfterFunc(ctx, s.close)()
	if err := s.waitForSession(ctx, args[0]); err != nil {
		return err
	}
	if len(args) == 1 {
		return s.runLines(ctx)
	}
	if err := s.execute(ctx, args[1:]); !errors.Is(err, errQuit) {
		return err
	}
	return nil
}

func (s *shell) waitForSession(ctx context.Context, address string) error {
	select {
	case <-s.ready:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(connectTimeout):
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return &cli.Failure{
		Text: escape.Sprintf("Cannot connect to %s: %s", address, cmp.Or(s.lastLog, "no response")),
		Hint: "the address must be that of zookeeper-server-start.sh, or of a node's weir.zookeeper.listener; " +
			"see docs/operate/zookeeper.md",
		Code: 1,
	}
}

func (s *shell) close() {
	s.mu.Lock()
	s.closing = true
	s.mu.Unlock()
	s.conn.Close()
}

// Printf implements zk.Logger.
func (s *shell) Printf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastLog = fmt.Sprintf(format, args...)
}

func (s *shell) print(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.env.Printf(format, args...)
}

// showEvent runs in the library's receive loop, so an event is printed before any later result.
func (s *shell) showEvent(e zk.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	const format = "\nWATCHER::\n\nWatchedEvent state:%s type:%s path:%s\n"
	switch {
	case s.closing:
	case e.Type != zk.EventSession:
		s.env.Printf(format, "SyncConnected", strings.TrimPrefix(e.Type.String(), "Event"), s.relative(e.Path))
	case e.State == zk.StateHasSession:
		s.connected = true
		s.env.Printf(format, "SyncConnected", "None", "null")
		select {
		case <-s.ready:
		default:
			close(s.ready)
		}
	case e.State == zk.StateDisconnected && s.connected:
		s.connected = false
		s.env.Printf(format, "Disconnected", "None", "null")
	}
}

// runLines runs the commands on standard input. Like ZooKeeper's shell, it exits with the status of the last one.
func (s *shell) runLines(ctx context.Context) error {
	scanner := textfile.NewScanner(s.env.Stdin)
	scanner.Buffer(nil, maxLineBytes)
	var status error
	for {
		if s.env.Dialogue {
			s.print("[zk: %s] ", s.conn.Server()+s.chroot)
		}
		scanned := make(chan bool, 1)
		go func() { scanned <- scanner.Scan() }() // a read cannot be interrupted
		select {
		case <-ctx.Done():
			return ctx.Err()
		case ok := <-scanned:
			if !ok {
				return cmp.Or(cli.Wrap("Cannot read standard input: ", scanner.Err()), status)
			}
		}
		words, err := split(scanner.Text())
		if err == nil && len(words) == 0 {
			continue
		}
		if err == nil {
			err = s.execute(ctx, words)
		}
		if errors.Is(err, errQuit) {
			return nil
		}
		if status = nil; err != nil {
			status = cli.Exit(1)
			if !s.env.Dialogue {
				s.env.MarkFailed()
			}
			s.showFailure(err)
		}
	}
}

func (s *shell) showFailure(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.env.Errorf("%v", err)
	if failure := new(cli.Failure); errors.As(err, &failure) && failure.Hint != "" {
		s.env.Hint("%s", failure.Hint)
	}
}

// split splits a line at white space. Quotes count only at the start of a word, so JSON without spaces needs none.
func split(line string) ([]string, error) {
	var words []string
	for line = strings.TrimSpace(line); line != ""; line = strings.TrimSpace(line) {
		if quote := line[:1]; quote == `"` || quote == "'" {
			word, rest, closed := strings.Cut(line[1:], quote)
			if !closed {
				return nil, cli.Failf("The closing %s is missing", quote)
			}
			words, line = append(words, word), rest
			continue
		}
		end := strings.IndexAny(line+" ", " \t")
		words, line = append(words, line[:end]), line[end:]
	}
	return words, nil
}
