package doctor

import (
	"strings"
	"testing"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/weirtest"
)

func TestCollectReadsTheRacksOfBrokers(t *testing.T) {
	c, err := client.Connect(client.Options{Bootstrap: weirtest.Start(t, weirtest.Setting(rackKey, "east")).Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	cluster, err := Collect(t.Context(), c, Options{Quick: true})
	if err != nil {
		t.Fatal(err)
	}
	if len(cluster.Brokers) != 1 || cluster.Brokers[0].Rack != "east" {
		t.Errorf("the brokers are %+v", cluster.Brokers)
	}
}

func TestCollectNoticesAQuorumThatIsLostMeanwhile(t *testing.T) {
	nodes := weirtest.Start(t, weirtest.Nodes(3))
	c, err := client.Connect(client.Options{Bootstrap: nodes.Node(1).Addr()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	cluster, err := Collect(t.Context(), c, Options{Quick: true, Status: func(line string) {
		if strings.Contains(line, "controllers again") {
			nodes.Node(2).Kill()
			nodes.Node(3).Kill()
			awaitLostQuorum(t, c)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	if found := Check(cluster); len(found) == 0 || found[0].Title != "the controllers have no leader" {
		t.Errorf("%+v", found)
	}
}

// awaitLostQuorum returns when node 1 knows no leader of the controllers.
func awaitLostQuorum(t *testing.T, c *client.Client) {
	t.Helper()
	r := &reader{c, &Cluster{}}
	r.broker(1).State = admin.Up
	for !r.Quorum.Lost {
		if err := r.quorum(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
