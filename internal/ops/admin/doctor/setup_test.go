package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config/inforce"
)

func TestBootstrapServersOfSeveralClusters(t *testing.T) {
	c := healthy()
	add := func(cluster string, broker int32) {
		brokers := []kmsg.DescribeClusterResponseBroker{{NodeID: broker}}
		c.addOtherCluster(&kmsg.DescribeClusterResponse{ClusterID: cluster, Brokers: brokers})
	}
	add(c.ID, 2)
	expectNoFinding(t, c)
	add(c.ID, 4)
	add(c.ID, 4)
	add("other", 1)
	expectOnly(t, c, Broken, "3 separate clusters")
}

func TestRackOnSomeBrokersOnly(t *testing.T) {
	c := healthy()
	c.Brokers[0].Rack, c.Brokers[1].Rack = "a", "a"
	expectOnly(t, c, Advice, "brokers [3] have no rack")
	c.Brokers[2].Rack = "a"
	expectNoFinding(t, c)
}

func TestLostBrokerRoleIsNamed(t *testing.T) {
	c := healthy()
	kill(c, 3, true)
	expectOnly(t, c, Broken, "start broker 3")
	c.NodeSettings = []inforce.Node{{ID: 3, Controller: true}}
	expectOnly(t, c, Broken, "process.roles lacks broker")
}

func TestDiskThatRefusesWritesMayLackInodes(t *testing.T) {
	c := healthy()
	c.Brokers[0].Dirs[0].Free = 0
	expectOnly(t, c, Broken, "inodes")
}
