package shorttest

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Command is an administrative command with its arguments.
type Command func(context.Context, *short.Session) error

// Cluster runs administrative commands on a cluster.
type Cluster struct {
	*client.Client
	t         *testing.T
	bootstrap string
}

// Connect returns a Cluster whose clients end with the test.
func Connect(t *testing.T, bootstrap string) *Cluster {
	c := &Cluster{t: t, bootstrap: bootstrap}
	c.Client = c.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	return c
}

// NewClient returns another client.
func (c *Cluster) NewClient(more ...kgo.Opt) *client.Client {
	made, err := client.Connect(client.Options{Bootstrap: c.bootstrap, Name: "test", Properties: []string{"default.api.timeout.ms=60000"}}, more...)
	c.Check(err)
	c.t.Cleanup(made.Close)
	return made
}

// Check ends the test on an error.
func (c *Cluster) Check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// Write writes a number of records to a partition.
func (c *Cluster) Write(topic string, partition int32, count int) {
	for range count {
		c.Check(c.ProduceSync(c.t.Context(), &kgo.Record{Topic: topic, Partition: partition, Key: []byte("k")}).FirstErr())
	}
}

// Output runs a command with the flags of s. It returns standard output, then standard error, with all white space as single spaces.
// If s has an Env, its Stdin is a terminal.
func (c *Cluster) Output(s short.Session, command Command) (output string, code int) {
	var stdout strings.Builder
	stderr, code := Run(c.t.Context(), nil, &stdout, func(ctx context.Context, e *cli.Env) error {
		if s.Env != nil {
			e.Stdin, e.Dialogue = s.Stdin, true
		}
		s.Env, s.Client = e, c.Client
		return command(ctx, &s)
	})
	return strings.Join(strings.Fields(stdout.String()+stderr), " "), code
}

// Expect fails the test unless the command has the exit code, and its Output matches the pattern.
func (c *Cluster) Expect(s short.Session, command Command, wantCode int, pattern string) {
	c.t.Helper()
	if output, code := c.Output(s, command); code != wantCode || !regexp.MustCompile(pattern).MatchString(output) {
		c.t.Errorf("exit code %d and %q, want %d and %s", code, output, wantCode, pattern)
	}
}

// Await repeats a command until its Output matches, because brokers apply some changes after they have responded.
func (c *Cluster) Await(s short.Session, command Command, wantCode int, pattern string) {
	c.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for tick := time.Tick(20 * time.Millisecond); time.Now().Before(deadline); <-tick {
		if output, code := c.Output(s, command); code == wantCode && regexp.MustCompile(pattern).MatchString(output) {
			return
		}
	}
	c.Expect(s, command, wantCode, pattern)
}

// Answer returns the flags of a user who types text at the question. meanwhile, unless nil, runs while the question is open.
func Answer(text string, meanwhile func()) short.Session {
	return short.Session{Env: &cli.Env{Stdin: answer{text, meanwhile}}}
}

type answer struct {
	text      string
	meanwhile func()
}

func (a answer) Read(p []byte) (int, error) {
	if a.meanwhile != nil {
		a.meanwhile()
	}
	return copy(p, a.text+"\n"), nil
}
