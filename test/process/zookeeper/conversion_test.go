package zookeeper

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/tool/adopt"
	"weir/test/harness/testnode"
)

// The shell blocks of "From ZooKeeper mode" in docs/operate/migration.md.
const (
	blockCheck = iota
	blockExport
	blockConvert
	blockStart
	blockUndo
	blockKRaft
	blockCount
)

func readConversionBlocks(t *testing.T) (blocks []string) {
	page, err := os.ReadFile("../../../docs/operate/migration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## From ZooKeeper mode\n")
	for _, m := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, m[1])
	}
	if len(blocks) != blockCount {
		t.Fatalf("the section has %d shell blocks, this test knows %d", len(blocks), blockCount)
	}
	return blocks
}

func (c *cluster) weir(args ...string) *process { return c.launch(testnode.Binary(c.t), args...) }

func (c *cluster) bash(script string) *process {
	return c.launch("bash", "-e", "-c", fmt.Sprintf("shopt -s expand_aliases; alias weir=%q\n%s", testnode.Binary(c.t), script))
}

func (p *process) terminate() {
	p.t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
	p.finish("")
}

func (c *cluster) requireRecords(want ...string) {
	c.t.Helper()
	c.script("kafka-console-consumer", "--bootstrap-server", c.addresses[0], "--topic", "orders", "--partition", "0", "--offset", "earliest",
		"--max-messages", fmt.Sprint(len(want))).succeed("", strings.Join(want, "\n"))
}

func (c *cluster) appendRecord(value string) {
	c.t.Helper()
	c.script("kafka-console-producer", "--bootstrap-server", c.addresses[0], "--topic", "orders", "--sync").succeed(value + "\n")
}

// TestConversionWalk runs the manual on a real ZooKeeper and Kafka 1.0.2, with a generated broker id and two log directories.
func TestConversionWalk(t *testing.T) {
	oracle, blocks, c := testnode.Oracle(t), readConversionBlocks(t), newCluster(t, false)
	c.servers = []string{freeAddress(t)}
	c.write("zookeeper.properties", fmt.Sprintf("dataDir=zk\ndataLogDir=zk-log\nclientPortAddress=%s\nadmin.enableServer=false\nweir.controller.port=%d\n",
		strings.Replace(c.servers[0], ":", "\nclientPort=", 1), testnode.FreePort(t)))
	c.write("server.properties", fmt.Sprintf("listeners=PLAINTEXT://%s\nlog.dirs=a,b\nzookeeper.connect=%s\noffsets.topic.replication.factor=1\n"+
		"zookeeper.connection.timeout.ms=60000\n", c.addresses[0], c.connectString()))
	zooKeeper := c.launch("env", "KAFKA_VERSION=3.9.2", oracle, "org.apache.zookeeper.server.ZooKeeperServerMain", "zookeeper.properties")
	runKafka := func(record string) *process {
		kafka := c.launch(oracle, "kafka-server-start", "server.properties")
		testnode.Until(t, timeout, "Kafka registers", func() error {
			if output, _ := c.shell("ls", chroot+"/brokers/ids").finish(""); !strings.Contains(output, "[1001]") {
				return fmt.Errorf("%s\n%s", output, kafka.output())
			}
			return nil
		})
		c.appendRecord(record)
		return kafka
	}
	kafka := runKafka("first")
	c.bash(blocks[blockCheck]).succeed("", "ZooKeeper mode", "Go: ")
	kafka.terminate()
	c.weir("server", "server.properties").fail("weir adopt")
	c.weir("zookeeper-server", "zookeeper.properties").fail("weir adopt")
	c.bash(blocks[blockExport]+blocks[blockConvert]).succeed("", "Converted.")
	c.launch(oracle, "kafka-server-start", "server.properties").fail("")

	// A conversion that was cut off before its last step lets Kafka start, which outdates the export.
	c.bash("cp a/meta.properties.zookeeper a/meta.properties; cp b/meta.properties.zookeeper b/meta.properties").succeed("")
	runKafka("half").terminate()
	c.weir("adopt", "server.properties", "--convert", "cluster.export").fail("the export is outdated")
	c.bash(blocks[blockUndo]).succeed("", "Undone.")

	kafka = runKafka("second")
	c.bash(blocks[blockConvert]).fail("is in use")
	kafka.terminate()
	c.bash("rm cluster.export\n" + blocks[blockExport]).succeed("")
	c.bash("mkdir kraft; cp -a a b server.properties cluster.export kraft\n"+blocks[blockConvert]).succeed("", "Converted.")
	zooKeeper.terminate()

	c.controllers = []*process{c.bash(blocks[blockStart] + "trap 'kill %2; wait %2; kill %1; wait' TERM; wait")}
	c.requireRecords("first", "half", "second")
	c.appendRecord("third")
	c.requireRecords("first", "half", "second", "third")
	c.controllers[0].terminate()
	c.bash(blocks[blockUndo]).fail("this node has started")

	kraft := regexp.MustCompile(`0@\S+`).ReplaceAllString(blocks[blockKRaft], "1001@"+freeAddress(t))
	c.bash("cd kraft\n"+kraft).succeed("", "Converted.")
	c.brokers[0] = c.launch("env", "-C", filepath.Join(c.dir, "kraft"), "KAFKA_VERSION=3.9.2", oracle, "kafka-server-start", "kraft.properties")
	c.requireRecords("first", "half", "second")
}

// writeExport writes the export of a cluster whose broker 0 has the only replica of orders-0. Its content depends on the variant.
func (c *cluster) writeExport(name string, variant int64, settings map[string]string) {
	id, partition := uuid.UUID{1, 2, 3}, records.NewPartitionRecord()
	partition.TopicID, partition.PartitionID, partition.Leader, partition.LeaderEpoch = id, 0, -1, 1
	partition.Replicas, partition.ISR = []int32{0}, []int32{0}
	delta := image.NewDelta(image.New())
	for _, r := range []records.Versioned{
		{Record: &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: 21}},
		{Record: &records.TopicRecord{Name: "orders", TopicID: id}}, {Record: &partition},
		image.ConfigRecord(image.Resource{Type: image.ResourceTopic, Name: "orders"}, "retention.ms", new("-1")),
	} {
		if err := delta.Replay(r); err != nil {
			c.t.Fatal(err)
		}
	}
	e := &convert.Export{ClusterID: "4L6g3nShT-eMCtK--X86sw", Chroot: chroot, Image: delta.Image(), TimestampMs: variant, Settings: settings}
	if err := adopt.WriteExport(vfs.OS(), filepath.Join(c.dir, name), e); err != nil {
		c.t.Fatal(err)
	}
}

// newStoppedCluster writes what broker 0 of that cluster has left, and two exports.
func newStoppedCluster(t *testing.T) *cluster {
	c := newCluster(t, false)
	options := batch.NewOptions()
	options.LeaderEpoch = 0
	b := batch.NewBuilder(options)
	b.Append(1, nil, []byte("kept"), nil)
	log := string(b.Build())
	c.write("data/orders-0/00000000000000000000.log", log)
	c.write("data/leftover-0/00000000000000000000.log", log)
	c.write("data/meta.properties", "version=0\nbroker.id=0\n")
	c.writeExport("right", 1, nil)
	c.writeExport("wrong", 2, nil)
	return c
}

func (c *cluster) convertWith(export, file string, flags ...string) {
	c.t.Helper()
	if output, code := c.weir(append([]string{"adopt", file, "--convert", export}, flags...)...).finish(""); code > 1 || !strings.Contains(output, "Converted.") {
		c.t.Fatalf("exit code %d:\n%s", code, output)
	}
}

// replaceExport starts a node that has the wrong export, and follows the advice with which it stops.
func (c *cluster) replaceExport(command, file string) *process {
	c.t.Helper()
	c.convertWith("wrong", file)
	c.weir(command, file).fail("All nodes need the same export")
	c.weir("adopt", file, "--undo").succeed("", "Undone.")
	c.convertWith("right", file)
	return c.weir(command, file)
}

func TestConvertedEnsembleRefusesAnotherExport(t *testing.T) {
	t.Parallel()
	c := newStoppedCluster(t)
	var members string
	for n := 1; n <= 3; n++ {
		members += fmt.Sprintf("server.%d=%s:1\n", n, freeAddress(t))
	}
	for n := 1; n <= 3; n++ {
		file, port := fmt.Sprintf("zk-%d.properties", n), testnode.FreePort(t)
		c.write(file, fmt.Sprintf("dataDir=zk-%d\nclientPort=%d\nclientPortAddress=127.0.0.1\n%s", n, port, members))
		c.write(fmt.Sprintf("zk-%d/myid", n), fmt.Sprint(n))
		c.write(fmt.Sprintf("zk-%d/version-2/snapshot.0", n), "ZooKeeper's")
		c.servers = append(c.servers, fmt.Sprintf("127.0.0.1:%d", port))
		c.convertWith("right", file)
		c.controllers = append(c.controllers, c.weir("zookeeper-server", file))
	}
	// A new quorum needs all its members once. Then the third gets ZooKeeper's directory back.
	for _, member := range c.controllers {
		member.waitFor(`msg="leader of the metadata quorum"`)
	}
	c.controllers[2].terminate()
	c.controllers = c.controllers[:2]
	if err := os.RemoveAll(filepath.Join(c.dir, "zk-3")); err != nil {
		t.Fatal(err)
	}
	c.write("zk-3/myid", "3")
	c.write("zk-3/version-2/snapshot.0", "ZooKeeper's")
	c.weir("zookeeper-server", "zk-3.properties").fail("written by ZooKeeper")
	c.write("server.properties", fmt.Sprintf("listeners=PLAINTEXT://%s\nlog.dirs=data\nzookeeper.connect=%s\n", c.addresses[0], c.connectString()))
	c.brokers[0] = c.replaceExport("server", "server.properties")
	c.requireRecords("kept")
	c.controllers = append(c.controllers, c.replaceExport("zookeeper-server", "zk-3.properties"))
	c.controllers[2].waitFor("msg=serving")
	for _, pattern := range []string{"data/leftover-0.*-stray/*.log", "zk-3/version-2/snapshot.0"} {
		if found, err := filepath.Glob(filepath.Join(c.dir, pattern)); err != nil || len(found) != 1 {
			t.Errorf("%s: %v, %v", pattern, found, err)
		}
	}
}

func TestConvertedBrokerRefusesAnEmptyController(t *testing.T) {
	t.Parallel()
	c := newStoppedCluster(t)
	address := freeAddress(t)
	c.write("controller.properties", fmt.Sprintf("process.roles=controller\nnode.id=9\ncontroller.quorum.voters=9@%s\nlisteners=CONTROLLER://%[1]s\n"+
		"controller.listener.names=CONTROLLER\nlog.dirs=empty\n", address))
	c.write("server.properties", fmt.Sprintf("listeners=PLAINTEXT://%s\nlog.dirs=data\nzookeeper.connect=unused\nzookeeper.set.acl=true\n", c.addresses[0]))
	c.write("kraft.properties", c.weir("adopt", "server.properties", "--kraft", "9@"+address).succeed(""))
	c.weir("server", "kraft.properties").fail("written by a broker in ZooKeeper mode")
	c.convertWith("right", "kraft.properties")
	c.weir("storage", "format", "-c", "controller.properties", "-t", "4L6g3nShT-eMCtK--X86sw").succeed("")
	empty := c.weir("server", "controller.properties")
	c.weir("server", "kraft.properties").fail("or not at all")
	empty.terminate()

	c.amend("controller.properties", "log.dirs=converted\n")
	c.convertWith("right", "controller.properties")
	c.controllers, c.brokers[0] = []*process{c.weir("server", "controller.properties")}, c.weir("server", "kraft.properties")
	c.requireRecords("kept")
	c.brokers[0].terminate()
	c.weir("adopt", "kraft.properties", "--undo").fail("this node has started")
}

func TestConvertedNodesNeedTheAuthorizer(t *testing.T) {
	t.Parallel()
	const key = "authorizer.class.name"
	c := newStoppedCluster(t)
	c.writeExport("secured", 1, map[string]string{key: "kafka.security.auth.SimpleAclAuthorizer"})
	c.write("zk/version-2/snapshot.0", "ZooKeeper's")
	c.write("zookeeper.properties", fmt.Sprintf("dataDir=zk\nclientPort=%d\nclientPortAddress=127.0.0.1\n", testnode.FreePort(t)))
	c.write("server.properties", fmt.Sprintf("listeners=PLAINTEXT://%s\nlog.dirs=data\nzookeeper.connect=%s\n", c.addresses[0], freeAddress(t)))
	for command, file := range map[string]string{"server": "server.properties", "zookeeper-server": "zookeeper.properties"} {
		c.weir("adopt", file, "--convert", "secured").fail(key)
		c.convertWith("secured", file, "--override", key+"=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
		c.weir(command, file).fail("without " + key)
	}
	c.weir("adopt", "zookeeper.properties", "--convert", "secured", "--override", key+"=org.apache.kafka.metadata.authorizer.StandardAuthorizer").
		fail("QUORUM: User:ANONYMOUS lacks CLUSTER_ACTION")
	c.write("kraft.properties", c.weir("adopt", "server.properties", "--kraft", "9@"+freeAddress(t)).succeed(""))
	c.weir("server", "kraft.properties").fail("without " + key)
}

func TestConversionRefusesABrokerThatCannotStart(t *testing.T) {
	t.Parallel()
	c := newStoppedCluster(t)
	c.write("unusable.jks", "no key")
	c.write("server.properties", fmt.Sprintf("listeners=PLAINTEXT://%s,SSL://%s\nlog.dirs=data\nzookeeper.connect=%s\n"+
		"ssl.keystore.location=unusable.jks\nssl.keystore.password=secret\n", c.addresses[0], freeAddress(t), freeAddress(t)))
	c.weir("adopt", "server.properties").fail("unusable.jks")
	c.weir("adopt", "server.properties", "--export", "new").fail("unusable.jks")
	c.weir("adopt", "server.properties", "--convert", "right").fail("unusable.jks")
	c.weir("server", "--check", "server.properties").fail("written by a broker in ZooKeeper mode")
}

func TestConversionNamesWrongFilesAndDirectories(t *testing.T) {
	t.Parallel()
	c := newStoppedCluster(t)
	c.write("zookeeper.properties", "dataDir=elsewhere\n")
	c.write("server.properties", "log.dirs=elsewhere\nzookeeper.connect=unused\n")
	const missing = "elsewhere does not exist"
	c.weir("adopt", "server.properties").fail(missing)
	c.weir("adopt", "server.properties", "--undo").fail(missing)
	c.weir("adopt", "zookeeper.properties", "--convert", "right").fail(missing)
	c.weir("adopt", "zookeeper.properties", "--undo").fail(missing)
	c.weir("adopt", "zookeeper.properties").fail("takes only --convert and --undo")
	c.weir("adopt", "zookeeper.properties", "--export", "new").fail("takes only --convert and --undo")
	c.weir("adopt", "server.properties", "--convert", "zookeeper.properties").fail("not a file that --export wrote")
}

func TestConvertedBrokerTurnsUncleanElectionsOffBeforeItServes(t *testing.T) {
	t.Parallel()
	c := newStoppedCluster(t)
	c.writeExport("unclean", 1, map[string]string{"unclean.leader.election.enable": "true"})
	c.servers = []string{freeAddress(t)}
	c.write("zk/version-2/snapshot.0", "ZooKeeper's")
	c.write("zookeeper.properties", fmt.Sprintf("dataDir=zk\nclientPortAddress=%s\nweir.controller.port=%d\n",
		strings.Replace(c.servers[0], ":", "\nclientPort=", 1), testnode.FreePort(t)))
	c.write("server.properties", fmt.Sprintf("listeners=PLAINTEXT://%s\nlog.dirs=data\nzookeeper.connect=%s\n", c.addresses[0], c.connectString()))
	c.convertWith("unclean", "server.properties")
	c.convertWith("unclean", "zookeeper.properties")
	c.controllers, c.brokers[0] = []*process{c.weir("zookeeper-server", "zookeeper.properties")}, c.weir("server", "server.properties")
	c.brokers[0].waitFor("msg=serving")
	if before, _, _ := strings.Cut(c.brokers[0].output(), "msg=serving"); !strings.Contains(before, "removed the cluster's unclean") {
		t.Errorf("the broker registered while unclean elections were on:\n%s", before)
	}
}
