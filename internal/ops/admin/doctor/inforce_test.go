package doctor

import (
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
	"weir/internal/ops/admin"
)

// setFiles gives nodes 1, 2, … these settings. They have both roles unless the settings say otherwise.
func (c *Cluster) setFiles(stored map[string]string, common string, files ...string) {
	for i, file := range files {
		static, _, err := config.Load("file", nil, strings.Fields("process.roles=broker,controller "+common+" "+file))
		if err != nil {
			panic(err)
		}
		c.NodeSettings = append(c.NodeSettings, inforce.Describe(int32(i+1), config.NewEffective(static, stored, nil)))
	}
}

const safeFile = "log.dirs=/data"

const acksOneKey = "weir.acks.one.commit.enable"

var settingCauses = []cause{
	{func(c *Cluster) {
		c.Topics[0].MinInSync = 1
		c.setTopicKey("min.insync.replicas", "1")
		c.setFiles(map[string]string{"min.insync.replicas": "1"}, safeFile, "", "", "")
	}, Advice, "topics with three replicas or more inherit min.insync.replicas=1: t", "set min.insync.replicas=2"},
	{func(c *Cluster) {
		c.Topics[0].MinInSync, c.HasELR = 1, true
		c.setTopicKey("min.insync.replicas", "1")
		c.setFiles(map[string]string{"min.insync.replicas": "1"}, safeFile, "", "", "")
	}, Advice, "topics with three replicas or more inherit min.insync.replicas=1: t", "unset min.insync.replicas"},
	{func(c *Cluster) { c.setFiles(map[string]string{acksOneKey: "false"}, safeFile, "", "", "") },
		Risk, acksOneKey + "=false on brokers 1, 2, 3", "weir cluster set " + acksOneKey + "=true"},
	{func(c *Cluster) { c.setFiles(map[string]string{"weir.sync.enable": "false"}, safeFile, "", "", "") },
		Advice, "weir.sync.enable=false on brokers 1, 2, 3", "weir cluster set weir.sync.enable=true"},
	{func(c *Cluster) { c.setFiles(nil, safeFile, "", acksOneKey+"=false", acksOneKey+"=true") },
		Risk, acksOneKey + "=false on broker 2", "weir cluster set " + acksOneKey + "=true"},
	{func(c *Cluster) { c.setFiles(nil, safeFile, "", "default.replication.factor=1", "") },
		Risk, "default.replication.factor differs on controller 2", "the same value"},
	{func(c *Cluster) {
		c.Topics[0].MinInSync = 1
		c.setTopicKey("min.insync.replicas", "1")
		c.setFiles(map[string]string{"min.insync.replicas": "1"}, safeFile+" min.insync.replicas=2", "", "", "")
	}, Risk, "min.insync.replicas=2 in the file of nodes 1, 2, 3 is not in force", "weir cluster set min.insync.replicas=2"},
	{func(c *Cluster) {
		c.setFiles(map[string]string{"log.retention.ms": "-1"}, safeFile, "log.retention.hours=1")
	},
		Advice, "log.retention.hours=1 in the file of node 1 is not in force", "will be deleted"},
	{func(c *Cluster) { c.setFiles(nil, safeFile, "", "log.retention.ms=5000", "") },
		Risk, "log.retention.ms differs on broker 2", "keep every record"},
	{func(c *Cluster) {
		c.setFiles(nil, safeFile, "", "", "")
		c.Policy.Held = admin.Former{"log.retention.ms": "-1"}
	}, Advice, "the brokers follow log.retention.ms=-1, which none of them shows",
		"weir cluster set log.retention.ms=-1"},
	{func(c *Cluster) {
		c.setFiles(nil, "log.dirs=/data", "", "", "")
		c.NodeSettings[0].Weir = false
	}, Advice, "new topics get one replica by default", "default.replication.factor=3"},
	{func(c *Cluster) { c.setFiles(nil, "default.replication.factor=1", "log.dir=/a", "", "log.dirs=/b") },
		Advice, "the data of broker 2 is in /tmp by default", "log.dirs"},
	{func(c *Cluster) {
		c.setTopicKey(uncleanKey, "false")
		c.setFiles(nil, safeFile, "process.roles=broker", "process.roles=controller "+uncleanKey+"=true")
	}, Advice, "topics inherit unclean.leader.election.enable=true: t", "weir cluster set"},
	{func(c *Cluster) { c.Listeners = inforce.Listeners{1: {"A": "SSL", "B": "SSL"}, 2: {"A": "SSL"}} },
		Risk, "the brokers' listeners differ: B", "B is SSL on broker 1 but missing on broker 2"},
}

func TestAnotherInterBrokerListenerExplainsTheLag(t *testing.T) {
	c := healthy()
	c.setFiles(nil, safeFile, "", "", "inter.broker.listener.name=other")
	c.Listeners = inforce.Listeners{1: {"PLAINTEXT": "SSL"}, 2: {"PLAINTEXT": "SSL"}, 3: {"PLAINTEXT": "SSL", "OTHER": "SSL"}}
	c.Topics[0].Partitions[0].InSync = []int32{1, 2}
	if found := Check(c); len(found) != 1 || !strings.Contains(found[0].Why, "inter-broker listener of broker 3") {
		t.Errorf("%+v", found)
	}
}

func TestCureForDifferingFilesKnowsWhatTheClusterKeeps(t *testing.T) {
	for held, wantLoss := range map[string]bool{"604800000": false, "-1": true} {
		c := healthy()
		c.setFiles(nil, safeFile, "", "log.retention.ms=5000", "")
		c.Policy.Held = admin.Former{"log.retention.ms": held}
		found := Check(c)
		if len(found) != 1 {
			t.Fatalf("%s: %+v", held, found)
		}
		cure := found[0].Cures[0]
		if cure.LosesData != wantLoss || wantLoss && strings.Contains(cure.Command, "--yes") {
			t.Errorf("%s: %+v", held, cure)
		}
	}
}

func TestBrokerOfKafkaFollowsItsOwnRetention(t *testing.T) {
	c := healthy()
	c.setFiles(nil, safeFile+" default.replication.factor=3", "", "log.retention.ms=5000", "")
	c.NodeSettings[1].Weir = false
	if found := differingSettings(c); len(found) != 1 || !strings.Contains(found[0].Why, "will be deleted") {
		t.Errorf("%+v", found)
	}
}
