package doctor

import (
	"testing"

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
