// Package advice tests the doctor's fixes by following them on real nodes.
//
//	r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(3)})
//	r.Topic("t", "1:3")
//	r.Node(3).Kill(t)
//	r.Follow(advice.Step{Finding: "broker 3 is down", Fix: "copy its replicas"})
//
// Follow pastes the printed command into a shell, waits until the finding is gone, and checks that no record or offset is lost.
package advice

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// Rig is a cluster, and the records and offsets that it must keep.
type Rig struct {
	*testnode.Cluster
	Watch bool   // the doctor runs without --quick
	Dir   string // where commands run

	t    *testing.T
	kept contents
}

// Brokers returns n brokers. The first is the only controller, so all the others may fail.
func Brokers(n int) []testnode.Member {
	return append([]testnode.Member{{}}, testnode.Nodes(n-1, testnode.Member{Roles: testnode.BrokerOnly})...)
}

// Start starts a cluster whose offsets are by default in one partition, on up to three brokers.
// It skips the test unless testnode.Interop is true.
func Start(t *testing.T, o testnode.ClusterOptions) *Rig {
	t.Helper()
	r, brokers := Attach(t), 0
	for _, m := range o.Members {
		if m.Roles != testnode.ControllerOnly {
			brokers++
		}
	}
	props := map[string]string{"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": strconv.Itoa(min(brokers, 3))}
	maps.Copy(props, o.Props)
	o.Props = props
	r.Cluster = testnode.NewCluster(t, o)
	r.Start(t)
	return r
}

// Attach is Start for nodes that the test starts itself.
func Attach(t *testing.T, nodes ...*testnode.Node) *Rig {
	t.Helper()
	if !testnode.Interop() {
		t.Skip("takes long: make test-fixes")
	}
	return New(t, nodes...)
}

// New is Attach for a test that is quick enough for CI.
func New(t *testing.T, nodes ...*testnode.Node) *Rig {
	t.Helper()
	r := &Rig{Cluster: &testnode.Cluster{Nodes: nodes}, Dir: t.TempDir(), t: t}
	r.must(os.Symlink(testnode.Binary(t), filepath.Join(r.Dir, "weir")))
	return r
}

func (r *Rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// until polls more slowly than testnode.Until, because an attempt may start a process.
func (r *Rig) until(what string, ready func() error) {
	r.t.Helper()
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	testnode.Until(r.t, 2*testnode.Patience, what, func() error {
		err := ready()
		if err != nil {
			<-tick.C
		}
		return err
	})
}

// entry returns the first broker whose process runs, or else the first node.
func (r *Rig) entry() *testnode.Node {
	return r.Nodes[max(0, slices.IndexFunc(r.Nodes, func(n *testnode.Node) bool { return n.Addr != "" && n.Running() }))]
}

// Run runs a shell line that must succeed, and returns its output. $S holds the flags that reach the cluster.
func (r *Rig) Run(line string) string {
	r.t.Helper()
	out, err := r.try(line)
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out
}

// runFix is Run for a person who pastes a command, and answers yes if it asks.
func (r *Rig) runFix(command string) string {
	r.t.Helper()
	out, err := r.try(command)
	switch {
	case err != nil && strings.Contains(out, "no terminal to ask on"):
		return r.Run(command + " --yes")
	case err != nil:
		r.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return out
}

func (r *Rig) try(line string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), testnode.ToolLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.WaitDelay = r.Dir, time.Second
	cmd.Env = append(os.Environ(), "PATH="+r.Dir+":"+os.Getenv("PATH"), "S=--bootstrap-server "+r.entry().Addr)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// Finding is an entry of the doctor's JSON output.
type Finding struct {
	Severity, Title, Why string
	Cures                []Cure
}

// Cure is a fix of a Finding.
type Cure struct{ What, Cost, Command string }

// Findings runs the doctor once.
func (r *Rig) Findings() (all []Finding) {
	r.t.Helper()
	r.await("a report", func(found []Finding) bool { all = found; return true })
	return all
}

func (r *Rig) await(what string, holds func([]Finding) bool) {
	r.t.Helper()
	args := []string{"doctor", "--output", "json", "--bootstrap-server", r.entry().Addr}
	if !r.Watch {
		args = append(args, "--quick")
	}
	r.until(what, func() error {
		out := testnode.Weir(r.t, "", args...)
		var all []Finding
		if err := json.Unmarshal([]byte(out.Stdout), &all); err != nil {
			return fmt.Errorf("%w: %+v", err, out)
		}
		if !holds(all) {
			return fmt.Errorf("the doctor finds %+v", all)
		}
		return nil
	})
}

func withTitle(all []Finding, title string) []Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return !strings.Contains(f.Title, title) })
}

// Await waits for a finding whose title contains a text.
func (r *Rig) Await(title string) Finding {
	r.t.Helper()
	var found []Finding
	r.await("the finding "+title, func(all []Finding) bool { found = withTitle(all, title); return len(found) > 0 })
	return found[0]
}

// AwaitGone waits for a complete examination without such a finding.
func (r *Rig) AwaitGone(title string) {
	r.t.Helper()
	r.await("the end of the finding "+title, func(all []Finding) bool {
		return !slices.ContainsFunc(all, func(f Finding) bool {
			return strings.Contains(f.Title, title) || strings.Contains(f.Why, "not examined")
		})
	})
}

// Step names a fix, and says what is expected of it.
type Step struct {
	Finding string // a part of the finding's title
	Fix     string // a part of the fix's description; a literal, because a test of the doctor looks for it

	On            *testnode.Node // the node whose file is ./server.properties
	Before, After func()         // what the fix tells a person to do besides the command

	Execute bool     // the command is a preview, and is repeated with --execute
	Prints  string   // a part of the command's output
	Stays   bool     // the finding need not end, as after a preview; requires Prints
	Loses   []string // topics and groups that may lose records or offsets; the fix must say that it loses data
	Moves   []string // groups whose offsets the fix is meant to change
}

// Follow waits until the doctor prints a fix, runs its command, and checks the outcome.
func (r *Rig) Follow(s Step) {
	r.t.Helper()
	if s.Stays && s.Prints == "" {
		r.t.Fatal("a step that leaves its finding must check the command's output")
	}
	fix := r.awaitFix(s)
	if len(s.Loses) > 0 && !strings.HasPrefix(fix.Cost, "loses data: ") {
		r.t.Fatalf("the fix does not say that it loses data: %+v", fix)
	}
	file := filepath.Join(r.Dir, "server.properties")
	r.must(os.RemoveAll(file))
	r.must(os.Symlink(cmp.Or(s.On, r.entry()).Properties(), file))
	if s.Before != nil {
		s.Before()
	}
	if out := r.runFix(fix.Command); !strings.Contains(out, s.Prints) {
		r.t.Fatalf("%s does not print %q:\n%s", fix.Command, s.Prints, out)
	}
	if s.Execute {
		r.runFix(fix.Command + " --execute")
	}
	if s.After != nil {
		s.After()
	}
	if !s.Stays {
		r.AwaitGone(s.Finding)
	}
	r.Verify(slices.Concat(s.Loses, s.Moves)...)
}

func (r *Rig) awaitFix(s Step) (fix Cure) {
	r.t.Helper()
	r.await(fmt.Sprintf("the fix %q of %q", s.Fix, s.Finding), func(all []Finding) bool {
		for _, f := range withTitle(all, s.Finding) {
			for _, fix = range f.Cures {
				if strings.Contains(fix.What, s.Fix) && fix.Command != "" {
					return true
				}
			}
		}
		return false
	})
	return fix
}
