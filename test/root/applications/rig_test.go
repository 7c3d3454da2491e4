package applications

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/loopfs"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

const (
	timeout      = 3 * time.Minute
	pollInterval = 500 * time.Millisecond
	diskBytes    = 8 << 30 // the images are sparse
)

// rig is a cluster with its applications. Each step gets a copy with its own T.
type rig struct {
	*testing.T
	parent   *testing.T // owns what outlives a step
	cluster  *testnode.Cluster
	machines []machine
	spare    *testnode.Node // a broker that runs only between the steps that add and remove it
	servers  string
	dir      string // the applications' files
	feed     *feed
	programs map[string]*program
}

// machine is a broker and controller. Its second disk is unused at first.
type machine struct {
	*testnode.Node
	disks [2]*loopfs.Disk
}

// newRig starts the last release with the settings of docs/operate/cluster.md, and the applications.
func newRig(t *testing.T, nodes int) *rig {
	testnode.NeedsNamespaces(t)
	applications := install(t)
	oldBinary := released.Binary(t)
	t.Parallel()
	r := &rig{T: t, parent: t, dir: testnode.TempDir(t), programs: map[string]*program{}}
	r.cluster = testnode.NewCluster(t, testnode.ClusterOptions{
		Members: append(testnode.Nodes(nodes, testnode.Member{}), testnode.Member{Roles: testnode.BrokerOnly}),
		Dynamic: true,
		Props: map[string]string{
			"default.replication.factor": strconv.Itoa(nodes),
			"min.insync.replicas":        strconv.Itoa(min(nodes, 2)),
		},
		Unset: []string{
			"offsets.topic.replication.factor", "transaction.state.log.replication.factor",
			"transaction.state.log.min.isr", "group.initial.rebalance.delay.ms",
		},
	})
	r.spare = r.cluster.Nodes[nodes]
	var addresses []string
	for _, n := range r.cluster.Controllers() {
		n.SetBinary(oldBinary)
		n.Wipe(t) // so that the last release formats it
		first := n.MoveToVolume(t, loopfs.Ext4, diskBytes).Disk
		second := loopfs.Mount(t, loopfs.Ext4, filepath.Join(n.Dir, "second"), diskBytes)
		t.Cleanup(func() {
			if n.Running() {
				n.Kill(t) // before its disks are unmounted, which would fill its log with errors
			}
		})
		r.machines = append(r.machines, machine{n, [2]*loopfs.Disk{first, second}})
		addresses = append(addresses, n.Addr)
	}
	r.servers = strings.Join(addresses, ",")
	r.start(r.machines...)
	for _, topic := range topics {
		r.weir("topics", "--create", "--topic", topic, "--partitions", "3")
	}
	r.startFeed()
	r.startApplications(applications)
	r.expectOutput(r.feed.count())
	return r
}

func (r *rig) sourceFile() string { return filepath.Join(r.dir, "source.txt") }
func (r *rig) sinkFile() string   { return filepath.Join(r.dir, "sink.txt") }

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// await is testnode.Until with fewer attempts.
func (r *rig) await(what string, ready func() error) {
	r.Helper()
	testnode.Until(r, timeout, what, func() error {
		err := ready()
		if err != nil {
			time.Sleep(pollInterval) // most conditions start a process, which is costly
		}
		return err
	})
}

func (r *rig) newClient(options ...kgo.Opt) *kgo.Client {
	seeds := kgo.SeedBrokers(strings.Split(r.servers, ",")...)
	return r.cluster.Client(r, append(options, seeds, kgo.MetadataMinAge(pollInterval))...)
}

// tryWeir runs a command of the binary under test against the cluster.
func (r *rig) tryWeir(args ...string) error {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, testnode.Binary(r), append(args, "-b", r.servers)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("weir %q: %w\n%s", args, err, out)
	}
	return nil
}

func (r *rig) weir(args ...string) {
	r.Helper()
	r.check(r.tryWeir(args...))
}

func (r *rig) start(machines ...machine) {
	r.Helper()
	for _, m := range machines {
		m.Launch(r)
	}
	for _, m := range machines {
		m.WaitReady(r)
	}
	r.awaitHealth()
}

func (r *rig) awaitHealth() {
	r.Helper()
	r.await("the cluster is healthy", func() error { return r.tryWeir("cluster", "health") })
}

func (r *rig) awaitSafeToStop(n *testnode.Node) {
	r.Helper()
	if len(r.machines) > 1 { // the operator of a single node accepts the interruption
		r.await("the node can stop", func() error { return r.tryWeir("safe-to-stop", fmt.Sprint(n.ID)) })
	}
}
