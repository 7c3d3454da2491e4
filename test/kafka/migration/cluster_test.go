package migration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// The shell blocks of docs/operate/migration.md.
const (
	stepPreflight = iota
	stepSafe
	stepInSync
	stepCount
)

// cluster is operated with the commands of the manual.
type cluster struct {
	*testnode.Cluster
	servers string
	login   []string // the tools' flags for a secured cluster
	steps   []string
	// announceStop is called before a node stops, and its result afterwards.
	announceStop func(*testing.T, *testnode.Node) func()
}

func newCluster(t *testing.T, o testnode.ClusterOptions) *cluster {
	c := &cluster{Cluster: testnode.NewCluster(t, o), steps: readBlocks(t, "migration.md")}
	const conversionSteps = 6 // they follow, and test/process/zookeeper runs them
	if len(c.steps) != stepCount+conversionSteps {
		t.Fatalf("the page has %d shell blocks, the tests know %d", len(c.steps), stepCount+conversionSteps)
	}
	c.announceStop = func(*testing.T, *testnode.Node) func() { return func() {} }
	if c.Secured != nil {
		c.login = []string{"--command-config", c.Secured.ClientProperties(testnode.AdminUser)}
	}
	var servers []string
	for _, n := range c.Nodes {
		if n.Addr != "" {
			servers = append(servers, n.Addr)
		}
	}
	c.servers = strings.Join(servers, ",")
	c.Start(t)
	return c
}

func (c *cluster) runStep(t *testing.T, step int, n *testnode.Node) string {
	t.Helper()
	script := strings.ReplaceAll(c.steps[step], `"$SERVERS"`, `"$SERVERS" `+strings.Join(c.login, " "))
	return runShell(t, script, "CONFIG="+n.Properties(), fmt.Sprint("NODE=", n.ID), "SERVERS="+c.servers)
}

func (c *cluster) runTool(t *testing.T, tool string, args ...string) testnode.Output {
	t.Helper()
	return testnode.Weir(t, "", slices.Concat([]string{tool, "--bootstrap-server", c.servers}, c.login, args)...)
}

var finalizedLevel = regexp.MustCompile(`Feature: (\S+).*FinalizedVersionLevel: (\S+)`)

// readLevels returns the finalized levels of the features that are enabled.
func (c *cluster) readLevels(t *testing.T) map[string]string {
	levels := map[string]string{}
	retry(t, "the feature levels", func(context.Context) error {
		out := c.runTool(t, "features", "describe")
		for _, m := range finalizedLevel.FindAllStringSubmatch(out.Stdout, -1) {
			if m[2] != "0" {
				levels[m[1]] = m[2]
			}
		}
		if levels["metadata.version"] == "" {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	return levels
}

func (c *cluster) requireLevels(t *testing.T, want map[string]string) {
	if got := c.readLevels(t); !maps.Equal(got, want) {
		t.Fatalf("the feature levels are %v, want %v", got, want)
	}
}

func (c *cluster) requireLevel(t *testing.T, feature, want string) {
	testnode.Until(t, testnode.Patience, feature+" "+want, func() error {
		if levels := c.readLevels(t); levels[feature] != want {
			return fmt.Errorf("the levels are %v", levels)
		}
		return nil
	})
}

func (c *cluster) upgradeFeatures(t *testing.T, release string) {
	version := map[string]string{"4.3.1": "4.3-IV0", "4.4.0": "4.4-IV2"}[release]
	if out := c.runTool(t, "features", "upgrade", "--release-version", release[:strings.LastIndex(release, ".")]); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	c.requireLevel(t, "metadata.version", version)
}

// replaceAll restarts every node on a system, the active controller last. There and back, each system leads nodes of the other.
func (c *cluster) replaceAll(t *testing.T, to testnode.System, afterEach func()) {
	leader := c.Node(c.WaitLeader(t, patience, -1).Leader)
	order := append(slices.DeleteFunc(slices.Clone(c.Nodes), func(n *testnode.Node) bool { return n == leader }), leader)
	for _, n := range order {
		t.Logf("%s: node %d becomes %s", time.Now().Format(time.TimeOnly), n.ID, to)
		if n.Roles() != testnode.ControllerOnly { // the only controller is never safe to stop
			c.runStep(t, stepSafe, n)
		}
		stopped := c.announceStop(t, n)
		n.Stop(t)
		stopped()
		n.Become(t, to)
		n.Start(t)
		c.WaitLeader(t, patience, -1)
		c.runStep(t, stepInSync, n)
		c.restoreLeaders(t)
		afterEach()
	}
}

// restoreLeaders elects the preferred replicas, so that a replaced node leads and coordinates.
func (c *cluster) restoreLeaders(t *testing.T) {
	admin := kadm.NewClient(c.Client(t, kgo.MetadataMinAge(100*time.Millisecond)))
	defer admin.Close()
	retry(t, "preferred leaders", func(ctx context.Context) error {
		topics, err := admin.ListTopicsWithInternal(ctx)
		if err != nil {
			return err
		}
		for name, topic := range topics {
			for _, p := range topic.Partitions {
				if p.Leader != p.Replicas[0] {
					_, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
					return errors.Join(fmt.Errorf("%s-%d: %d leads, and %v of %v are in sync", name, p.Partition, p.Leader, p.ISR, p.Replicas), err)
				}
			}
		}
		return nil
	})
}
