package stop

import (
	"strings"
	"testing"
)

func TestEachStopCommandMatchesOnlyItsNodes(t *testing.T) {
	for line, want := range map[string][2]bool{
		"bin/zookeeper-server-start.sh zk.properties":                   {false, true},
		"weir zookeeper-server zk.properties":                           {false, true},
		"weir server server.properties":                                 {true, false},
		"zookeeper-server-stop.sh":                                      {false, false},
		"java org.apache.zookeeper.server.quorum.QuorumPeerMain zk.cfg": {false, false},
	} {
		_, kafka := served(strings.Fields(line))
		_, zookeeper := matchZooKeeperNode(process{args: strings.Fields(line)})
		if got := [2]bool{kafka, zookeeper}; got != want {
			t.Errorf("%s: got %v, want %v", line, got, want)
		}
	}
}
