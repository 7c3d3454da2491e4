package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/term"

	"weir/internal/common/base/escape"
)

// Command is one tool.
type Command struct {
	Name  string // without "kafka-": "topics"
	About string // one line for the list of commands
	// Syntax is what may stand on the command line; help and completion come from it.
	Syntax Syntax
	// Run does the work. It prints its results itself; an error ends the tool as Failed says.
	Run func(ctx context.Context, e *Env, args []string) error
}

// Parser is a Syntax that reads a command line into P.
type Parser[P any] interface {
	Syntax
	Parse(e *Env, args []string) (P, error)
}

// NewCommand returns a command that parses its line and then calls run. Each run gets a new syntax, because parsing may change it.
func NewCommand[S Parser[P], P any](name, about string, syntax func() S, run func(context.Context, *Env, P) error) Command {
	return Command{Name: name, About: about, Syntax: syntax(), Run: func(ctx context.Context, e *Env, args []string) error {
		parsed, err := syntax().Parse(e, args)
		if err != nil {
			return err
		}
		return run(ctx, e, parsed)
	}}
}

// Syntax knows a command's flags: a *Jopt or an *Argparse.
type Syntax interface {
	// Page describes the tool to somebody who calls it by name.
	Page(name string) Page
	// Complete says what may stand for the word that is being typed, behind args.
	Complete(name string, args []string, word string) Completion
}

// Env is what a tool works with.
type Env struct {
	Name     string // as it was called: "kafka-topics" or "weir topics"
	Version  string // what --version says
	Stdin    io.Reader
	Stdout   io.Writer
	Stderr   io.Writer
	Terminal bool // standard output is a terminal: colours are welcome
	Live     bool // standard error is a terminal: progress is welcome
	Dialogue bool // standard input and output are terminals: a prompt is welcome
	// Finder looks for the cluster beyond the command line; nil under Apache Kafka's names.
	Finder ClusterFinder

	cluster    *foundCluster
	merged     bool // standard output and error go to the same place
	structured bool // Parse has seen --output: standard output is for data alone

	failed *atomic.Bool // see MarkFailed; copies of the Env share it
}

// System is the environment of a process that was called by this name.
func System(name, version string) *Env {
	return &Env{
		Name: name, Version: version, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		Terminal: isTerminal(os.Stdout) && os.Getenv("NO_COLOR") == "", Live: isTerminal(os.Stderr),
		Dialogue: isTerminal(os.Stdin) && isTerminal(os.Stdout), merged: sameFile(os.Stdout, os.Stderr),
	}
}

func sameFile(a, b *os.File) bool {
	infoA, errA := a.Stat()
	infoB, errB := b.Stat()
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }

// ClientID is how a tool calls itself towards brokers.
func (e *Env) ClientID() string { return strings.ReplaceAll(e.Name, " ", "-") }

// Printf prints a result. Like the methods below it escapes its arguments, which may be clients' text;
// pass escape.Lines to keep a layout, and write record data to Stdout.
func (e *Env) Printf(format string, args ...any) {
	fmt.Fprint(e.Stdout, escape.Sprintf(format, args...))
}

// Println prints a line of the result.
func (e *Env) Println(args ...any) { fmt.Fprint(e.Stdout, escape.Sprintln(args...)) }

// Noticef prints prose that Apache Kafka's tool has on standard output. With --output it goes to standard error.
func (e *Env) Noticef(format string, args ...any) {
	w := e.Stdout
	if e.structured {
		w = e.Stderr
	}
	fmt.Fprint(w, escape.Sprintf(format, args...))
}

// Errorf prints a line about the work, on standard error.
func (e *Env) Errorf(format string, args ...any) {
	fmt.Fprintln(e.Stderr, e.Reword(escape.Sprintf(format, args...)))
}

// Hint prints a line that Apache Kafka's tool does not have and that helps.
func (e *Env) Hint(format string, args ...any) {
	fmt.Fprintln(e.Stderr, "hint:", escape.Sprintf(format, args...))
}

// ToolName is the command that a program name stands for: kafka-topics and kafka-topics.sh are "topics".
func ToolName(argv0 string) (string, bool) {
	program := strings.TrimSuffix(filepath.Base(argv0), ".sh")
	if hasOwnName(program) {
		return program, true
	}
	return strings.CutPrefix(program, "kafka-")
}

// ProgramName is the reverse of ToolName, without ".sh".
func ProgramName(tool string) string {
	if hasOwnName(tool) {
		return tool
	}
	return "kafka-" + tool
}

// IsZooKeeperScript reports whether a tool is named after one of ZooKeeper's own scripts, which Apache Kafka does not ship.
func IsZooKeeperScript(tool string) bool { return tool == "zkServer" || tool == "zkCli" }

func hasOwnName(tool string) bool {
	return strings.HasPrefix(tool, "zookeeper-") || IsZooKeeperScript(tool)
}

// Main runs a command and returns the exit code of the process. A command whose output was lost has failed.
func Main(ctx context.Context, e *Env, c Command, args []string) int {
	stdout := &checkedWriter{w: e.Stdout}
	env := *e
	env.Stdout, env.failed = stdout, new(atomic.Bool)
	err := c.Run(ctx, &env, args)
	code := env.exitCode(finish(ctx, &env, err))
	if lost := stdout.firstError(); code == 0 && lost != nil {
		if !errors.Is(err, lost) {
			e.Errorf("%v", lost)
		}
		return 1
	}
	return code
}

// checkedWriter remembers the first write error. A closed pipe is none: its reader has seen enough.
type checkedWriter struct {
	w   io.Writer
	mu  sync.Mutex // guards err
	err error
}

func (c *checkedWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	if n < len(p) && !errors.Is(err, syscall.EPIPE) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.err = cmp.Or(c.err, err)
	}
	return n, err
}

func (c *checkedWriter) firstError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// finish reports the result of a command and returns its exit code.
func finish(ctx context.Context, e *Env, err error) int {
	var f *Failure
	switch {
	case ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)):
		return interrupted(context.Cause(ctx))
	case err == nil:
		return 0
	case errors.As(err, &f):
		return f.report(e)
	}
	e.Errorf("%s", escape.Lines(err.Error()))
	return 1
}

// interrupted is the exit code of a tool that a signal has ended: 128 and the signal's number, as shells have it.
func interrupted(cause error) int {
	// lint: os/signal exports no type for this cause
	if strings.Contains(cause.Error(), syscall.SIGTERM.String()) {
		return 128 + int(syscall.SIGTERM)
	}
	return 128 + int(syscall.SIGINT)
}
