package compat

import (
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/xdg-go/scram"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/zktest"
	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

const exportFile = "cluster.export"

// znodes are those of a stopped cluster in ZooKeeper mode. CREDENTIAL stands for that of the first user.
var znodes = [][2]string{
	{"/cluster/id", `{"version":"1","id":"` + testnode.ClusterID + `"}`},
	{"/latest_producer_id_block", `{"version":1,"broker":1,"block_start":"2000","block_end":"2999"}`},
	{"/brokers/topics/events", `{"version":1,"partitions":{"0":[1]}}`},
	{"/brokers/topics/events/partitions/0/state", `{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":4,"isr":[1]}`},
	{"/config/topics/events", `{"version":1,"config":{"retention.ms":"-1"}}`},
	{"/config/users/alice", `{"version":1,"config":{"producer_byte_rate":"1000000","SCRAM-SHA-256":"CREDENTIAL"}}`},
	{"/kafka-acl/Topic/events", `{"version":1,"acls":[{"principal":"User:alice","permissionType":"Allow","operation":"Read","host":"*"}]}`},
}

// serveZooKeeper stands in for the ZooKeeper that the cluster's controller replaces.
func (c *cluster) serveZooKeeper(t *testing.T) (stop func()) {
	client, err := scram.SHA256.NewClient(users[0].name, testnode.Password(users[0].name), "")
	check(t, err)
	keys, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: "salt", Iters: 4096})
	check(t, err)
	encode := base64.StdEncoding.EncodeToString
	credential := fmt.Sprintf("salt=%s,stored_key=%s,server_key=%s,iterations=%d",
		encode([]byte(keys.Salt)), encode(keys.StoredKey), encode(keys.ServerKey), keys.Iters)
	tree := zktest.New()
	for _, znode := range znodes {
		tree.Put(chroot+znode[0], strings.Replace(znode[1], "CREDENTIAL", credential, 1))
	}
	l, err := net.Listen("tcp", "127.0.0.1:"+c.controller.Prop("clientPort"))
	check(t, err)
	return zookeeper.Serve(zktest.Foreign{Listener: l}, zookeeper.Options{Backend: tree, Log: slog.New(slog.DiscardHandler)}).Close
}

// adopt runs a step of the conversion, which is done after exit code 0 or 1.
func (c *cluster) adopt(t *testing.T, n *testnode.Node, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), c.binary, append([]string{"adopt", n.Properties(), "--output", "json"}, args...)...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil && cmd.ProcessState.ExitCode() != 1 {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// writeExport leaves an export, and two nodes that were converted with it and have not started.
func (r release) writeExport(t *testing.T, binary string) {
	c := fixture{release: r, layout: converted}.newCluster(t, binary)
	defer c.serveZooKeeper(t)()
	o := batch.NewOptions()
	o.LeaderEpoch = 4
	builder := batch.NewBuilder(o)
	builder.Append(1, []byte("kept"), []byte("v"), nil)
	meta := &fstest.MapFile{Data: []byte("version=0\nbroker.id=1\n")}
	check(t, os.Mkdir(c.controller.LogDirs[0], 0o755), os.CopyFS(c.broker.Dir, fstest.MapFS{
		"data-1/meta.properties":                   meta,
		"data-2/meta.properties":                   meta,
		"data-2/events-0/00000000000000000000.log": {Data: builder.Build()},
	}))
	export := r.testdata(exportFile)
	check(t, os.RemoveAll(export))
	c.adopt(t, c.broker, "--export", export)
	for _, n := range c.nodes {
		c.adopt(t, n, "--convert", export)
	}
	c.save(t)
}

func (r release) convertBroker(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: converted}.restore(t, binary)
	c.convertAgain(t, c.broker)
	return c.startConverted(t)
}

func (r release) convertController(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: converted}.restore(t, binary)
	c.convertAgain(t, c.controller)
	return c.startConverted(t)
}

// convertAgain replaces the release's conversion of one node. It must then fit the other node, which keeps the release's.
func (c *cluster) convertAgain(t *testing.T, n *testnode.Node) {
	defer c.serveZooKeeper(t)()
	c.adopt(t, n, "--undo")
	if _, err := os.Stat(filepath.Join(n.LogDirs[0], "__cluster_metadata-0")); err == nil {
		t.Fatal("--undo left the release's metadata")
	}
	c.adopt(t, n, "--convert", c.testdata(exportFile))
}

func (c *cluster) startConverted(t *testing.T) facts {
	s := c.start(t)
	f := slices.Concat(s.topicState(), s.accessState(), s.levelState())
	check(t, s.checkAccess(s.login(users[0].password())))
	s.produce(s.client, "events", "new", []byte("v"))
	s.awaitKeys("events", "kept", "new")
	if id := s.read("events", 0, readCommitted)[1].ProducerID; id < 3000 {
		t.Errorf("new producer id %d, although ZooKeeper had allocated it", id)
	}
	return f
}
