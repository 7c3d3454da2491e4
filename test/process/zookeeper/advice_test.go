package zookeeper

import (
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"strings"
	"testing"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/jute"
	"weir/internal/addon/zookeeper/zktest"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testnode"
)

// These tests cause what weir adopt reports, and do what the report says.

const ordersZnode = chroot + "/brokers/topics/orders"

// oldCluster is a stopped broker 0 in ZooKeeper mode with the partition orders-0, and a stand-in for its ZooKeeper.
type oldCluster struct {
	*cluster
	tree   *zktest.Tree
	values []string
}

// newOldCluster writes one batch for each of the leader epochs.
func newOldCluster(t *testing.T, epochs ...int32) *oldCluster {
	t.Parallel()
	c := &oldCluster{cluster: newCluster(t, false), tree: zktest.New()}
	var log []byte
	for offset, epoch := range epochs {
		options := batch.NewOptions()
		options.BaseOffset, options.LeaderEpoch = int64(offset), epoch
		c.values = append(c.values, fmt.Sprint("record-", offset))
		b := batch.NewBuilder(options)
		b.Append(1, nil, []byte(c.values[offset]), nil)
		log = append(log, b.Build()...)
	}
	c.write("data/orders-0/00000000000000000000.log", string(log))
	c.write("data/orders-0/leader-epoch-checkpoint", fmt.Sprintf("0\n1\n%d 0\n", epochs[0]))
	c.write("data/meta.properties", "version=0\nbroker.id=0\n")
	c.tree.Put(chroot+"/cluster/id", `{"version":"1","id":"4L6g3nShT-eMCtK--X86sw"}`)
	c.tree.Put(chroot+"/latest_producer_id_block", "")
	c.tree.Put(chroot+"/config/topics/orders", `{"version":1,"config":{"retention.ms":"-1"}}`)
	c.tree.Put(ordersZnode, `{"version":1,"partitions":{"0":[0]}}`)
	c.tree.Put(ordersZnode+"/partitions/0/state", `{"leader":0,"leader_epoch":0,"isr":[0]}`)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(zookeeper.Serve(zktest.Foreign{Listener: l}, zookeeper.Options{Backend: c.tree, Log: slog.New(slog.DiscardHandler)}).Close)
	c.write("server.properties", fmt.Sprintf("listeners=PLAINTEXT://%s\nlog.dirs=data\nzookeeper.connect=%s%s\n"+
		"offsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\n", c.addresses[0], l.Addr(), chroot))
	return c
}

// advice runs a step, and returns the rest of the report's line from start on.
func (c *oldCluster) advice(wantCode int, start string, flags ...string) string {
	c.t.Helper()
	output, code := c.weir(append([]string{"adopt", "server.properties"}, flags...)...).finish("")
	found := regexp.MustCompile(regexp.QuoteMeta(" "+start) + ".*").FindString(output)
	if code != wantCode || found == "" {
		c.t.Fatalf("exit code %d; want %d and %q in:\n%s", code, wantCode, start, output)
	}
	return strings.Replace(found, "HOST:PORT", c.addresses[0], 1)
}

// takeOver checks and exports with the flags, and starts the broker as a combined node.
func (c *oldCluster) takeOver(flags string) {
	c.t.Helper()
	c.bash(fmt.Sprintf("weir adopt server.properties %s\nweir adopt server.properties --export 'the export' %[1]s", flags)).succeed("", "Go: ")
	c.startConverted()
}

func (c *oldCluster) startConverted() {
	c.t.Helper()
	c.bash("weir adopt server.properties --kraft 0@"+freeAddress(c.t)+" > kraft.properties\nweir adopt kraft.properties --convert 'the export'").
		succeed("", "Converted.")
	c.brokers[0] = c.weir("server", "kraft.properties")
	c.brokers[0].waitFor("msg=serving")
}

func (c *oldCluster) requireServed() {
	c.t.Helper()
	c.appendRecord("new")
	c.values = append(c.values, "new")
	c.requireRecords(c.values...)
}

func (c *oldCluster) deleteZnode(path string) {
	if _, err := c.tree.Write(c.t.Context(), []jute.Write{{Op: jute.OpDelete, Path: path, Version: jute.AnyVersion}}); err != nil {
		c.t.Fatal(err)
	}
}

func TestAdviceForAnotherTopicID(t *testing.T) {
	c := newOldCluster(t, 0)
	c.tree.Put(ordersZnode, fmt.Sprintf(`{"version":3,"topic_id":"%s","partitions":{"0":[0]}}`, uuid.UUID{1}))
	c.write("data/orders-0/partition.metadata", "version: 0\ntopic_id: "+uuid.UUID{2}.String())
	c.bash(c.advice(2, "rm ")).succeed("")
	c.takeOver("")
	c.requireServed()
}

func TestAdviceForARecreatedTopic(t *testing.T) {
	testnode.SkipIfShort(t)
	for _, epochs := range [][]int32{{5}, {5, 0}, {5, 5, 0, 0}} {
		t.Run(fmt.Sprint(epochs), func(t *testing.T) {
			c := newOldCluster(t, epochs...)
			c.takeOver(c.advice(2, "--leader-epoch"))
			c.requireServed()
		})
	}
}

// Later releases of Apache Kafka drop the earlier topic's epochs from the file.
func TestRecreatedTopicCanBeNamedWithoutAdvice(t *testing.T) {
	c := newOldCluster(t, 5, 0)
	c.write("data/orders-0/leader-epoch-checkpoint", "0\n1\n0 1\n")
	c.takeOver("--leader-epoch orders=0")
	c.requireServed()
}

func TestAdviceForACLsThatWereNeverEnforced(t *testing.T) {
	c := newOldCluster(t, 0)
	c.tree.Put(chroot+"/kafka-acl/Topic/orders", `{"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}`)
	flag := strings.TrimSpace(c.advice(2, "--without-acls"))
	c.advice(0, "ACLs are left out", "--export", "the export", flag)
	c.advice(2, "this broker has an authorizer", "--convert", "the export", "--override", "authorizer.class.name=kafka.security.authorizer.AclAuthorizer")
	c.takeOver(flag)
	c.requireServed()
}

func TestAdviceForARevertedMigration(t *testing.T) {
	c := newOldCluster(t, 0)
	c.tree.Put(chroot+"/migration", `{"version":0,"kraft_metadata_offset":120}`)
	c.advice(2, "delete this znode")
	c.deleteZnode(chroot + "/migration")
	c.takeOver("")
	c.requireServed()
}

func TestAdviceForASharedZooKeeper(t *testing.T) {
	c := newOldCluster(t, 0)
	c.tree.Put("/hbase/master", "")
	c.advice(1, "--kraft", "--export", "the export")
	c.startConverted()
	c.requireServed()
}

func TestAdviceForADeadBroker(t *testing.T) {
	c := newOldCluster(t, 0)
	c.tree.Put(ordersZnode, `{"version":1,"partitions":{"0":[0,3]}}`)
	c.tree.Put(chroot+"/brokers/ids/0", "{}")
	command := c.advice(1, "weir cluster unregister")
	c.deleteZnode(chroot + "/brokers/ids/0")
	c.takeOver("") // the broker has crashed, so the election waits for every replica
	c.weir("topics", "--bootstrap-server", c.addresses[0], "--describe", "--unavailable-partitions").succeed("", "orders")
	c.bash(command).succeed("")
	c.requireServed()
	c.bash(command).fail("not currently registered")
}

func TestAdviceForOffsetsInZooKeeper(t *testing.T) {
	c := newOldCluster(t, 0, 0, 0)
	for _, group := range []string{"billing", "legacy"} {
		c.tree.Put(chroot+"/consumers/"+group+"/offsets/orders/0", "1")
	}
	command := c.advice(0, "weir consumer-groups", "--export", "the export")
	c.startConverted()
	c.requireRecords(c.values...)
	reset := "weir consumer-groups --bootstrap-server " + c.addresses[0] + " --reset-offsets "
	c.bash(reset + "--group billing --topic orders --to-latest --execute").succeed("")
	for range 2 {
		c.bash(command).succeed("", "'billing' keeps its own offsets")
		c.bash(reset+"--all-groups --all-topics --to-current --export --dry-run").succeed("", "billing,orders,0,3\n", "legacy,orders,0,1\n")
	}
}
