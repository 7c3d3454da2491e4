package badapps

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/loopfs"
	"weir/test/harness/testnode"
)

const (
	memoryBytes = 512 << 20
	diskBytes   = 1 << 30
	openFiles   = 4096
	nodeCount   = 3
)

type cluster struct {
	*testnode.Cluster
	admin   *kadm.Client
	login   string // the operator's file for --command-config
	volumes []*testnode.Volume
}

func startCluster(t *testing.T, users []string) *cluster {
	testnode.NeedsNamespaces(t)
	c := &cluster{Cluster: testnode.NewCluster(t, testnode.ClusterOptions{
		Members:  testnode.Nodes(nodeCount, testnode.Member{}),
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Users: users, NoAuthorizer: true},
		Props: map[string]string{
			"default.replication.factor": "3", "min.insync.replicas": "2", "num.partitions": "12",
		},
		Unset: []string{
			"offsets.topic.replication.factor",
			"transaction.state.log.replication.factor",
			"transaction.state.log.min.isr",
		},
	})}
	confined := writeConfinedBinary(t)
	for _, n := range c.Nodes {
		// XFS, because an ext4 of this size has too few inodes for the topic loop.
		c.volumes = append(c.volumes, n.MoveToVolume(t, loopfs.XFS, diskBytes))
		n.SetProp(t, "weir.metrics.listener", fmt.Sprint("127.0.0.1:", testnode.FreePort(t)))
		n.SetBinary(confined)
	}
	// The nodes must go before their volumes, or the end of their logs would show only that.
	t.Cleanup(func() {
		for _, n := range c.Nodes {
			if n.Running() {
				n.Kill(t)
			}
		}
	})
	c.Start(t)
	for _, n := range c.Nodes {
		if !strings.Contains(n.LogText(t), fmt.Sprint("limit_mib=", memoryBytes>>20)) {
			t.Fatalf("node %d has not found its memory limit", n.ID)
		}
	}
	c.admin = kadm.NewClient(c.Client(t))
	c.login = c.Secured.ClientProperties(testnode.AdminUser)
	return c
}

// writeConfinedBinary returns a program that runs weir within the limits. A node that maps more memory ends.
func writeConfinedBinary(t *testing.T) string {
	script := fmt.Sprintf("#!/bin/sh -e\nulimit -d %d\nulimit -n %d\nunset GOMEMLIMIT GOGC\nexec '%s' \"$@\"\n",
		memoryBytes>>10, openFiles, testnode.Binary(t))
	path := filepath.Join(t.TempDir(), "weir")
	must(t, os.WriteFile(path, []byte(script), 0o755))
	return path
}

func (c *cluster) runTool(t *testing.T, args ...string) testnode.Output {
	connection := []string{"--bootstrap-server", c.Node(1).Addr, "--command-config", c.login}
	start := time.Now()
	out := testnode.Weir(t, "", slices.Concat(args, connection)...)
	took := time.Since(start).Round(time.Millisecond)
	t.Logf("weir %s: exit code %d after %v, at %s", strings.Join(args, " "), out.Code, took, formatNow())
	return out
}

func (c *cluster) hasLostNode() bool {
	return slices.ContainsFunc(c.Nodes, func(n *testnode.Node) bool { return !n.Running() })
}

// await polls a condition, but not beyond the end of a node.
func (c *cluster) await(t *testing.T, what string, ready func() error) {
	t.Helper()
	testnode.Until(t, patience, what, func() error {
		if c.hasLostNode() {
			t.Fatalf("a node has ended while the test waited for %s", what)
		}
		return ready()
	})
}

func (c *cluster) checkNodes(t *testing.T) {
	var peaks []uint64
	for _, n := range c.Nodes {
		if !n.Running() {
			cause := regexp.MustCompile(`(?m)^(fatal error|panic|runtime):.*`).FindAllString(n.LogText(t), 3)
			t.Errorf("node %d has ended with exit code %d: %q", n.ID, n.ExitCode(), cause)
			continue
		}
		process, err := procfs.NewProc(n.PID())
		must(t, err)
		status, err := process.NewStatus()
		must(t, err)
		peaks = append(peaks, status.VmHWM>>20)
		if status.VmHWM > memoryBytes {
			t.Errorf("node %d has used more memory than it has", n.ID)
		}
	}
	t.Logf("the nodes' peak memory so far: %v MiB", peaks)
}

func (c *cluster) awaitHealth(t *testing.T) {
	t.Helper()
	c.await(t, "weir cluster health", func() error {
		out := c.runTool(t, "cluster", "health")
		if out.Code != 0 {
			sleep(t.Context(), time.Second) // the check is itself a load
			return fmt.Errorf("exit code %d\n%s%s", out.Code, out.Stdout, out.Stderr)
		}
		return nil
	})
}

// findLeastFreeBytes returns the free space of the fullest disk.
func (c *cluster) findLeastFreeBytes(t *testing.T) int64 {
	least := int64(diskBytes)
	for _, v := range c.volumes {
		least = min(least, v.Available(t))
	}
	return least
}

// awaitFreeSpace leaves the next application half of each disk. The files of a deleted topic can stay for a minute.
func (c *cluster) awaitFreeSpace(t *testing.T) {
	t.Helper()
	c.await(t, "free space", func() error {
		if free := c.findLeastFreeBytes(t); free < diskBytes/2 {
			return fmt.Errorf("%d MiB are free", free>>20)
		}
		return nil
	})
}

func hasReached(t *testing.T, n *testnode.Node, limit string) bool {
	return readLimitMetric(t, n, "weir_limit_reached_total", limit) > 0
}

func readLimitMetric(t *testing.T, n *testnode.Node, metric, limit string) float64 {
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Get("http://" + n.Prop("weir.metrics.listener") + "/metrics")
	must(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	must(t, err)
	found := regexp.MustCompile(metric + `\{limit="` + limit + `"\} (.*)`).FindSubmatch(text)
	if found == nil {
		t.Fatalf("node %d has no %s for %s", n.ID, metric, limit)
	}
	value, err := strconv.ParseFloat(string(found[1]), 64)
	must(t, err)
	return value
}

type topic struct {
	name    string
	leaders []int32 // by partition
}

// listLedBy returns the partitions that a node leads.
func (tp topic) listLedBy(node int32) (partitions []int32) {
	for p, leader := range tp.leaders {
		if leader == node {
			partitions = append(partitions, int32(p))
		}
	}
	return partitions
}

// createTopic returns once every partition is served.
func (c *cluster) createTopic(t *testing.T, name string, partitions int32) topic {
	t.Helper()
	_, err := c.admin.CreateTopic(t.Context(), partitions, nodeCount, nil, name)
	must(t, err)
	created := topic{name: name}
	c.await(t, "the leaders of "+name, func() error {
		ends, err := c.admin.ListEndOffsets(t.Context(), name)
		if err != nil {
			return err
		}
		details, err := c.admin.ListTopics(t.Context(), name)
		created.leaders = nil
		for _, p := range details[name].Partitions.Sorted() {
			created.leaders = append(created.leaders, p.Leader)
		}
		return errors.Join(err, ends.Error(), details.Error())
	})
	return created
}
