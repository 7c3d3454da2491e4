package weirtest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/weirtest"
)

func Example() {
	t := new(testing.T) // stands for the argument of your test function

	cluster := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic("orders", 6))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	cluster.Node(2).Kill()
	if err := client.ProduceSync(t.Context(), kgo.StringRecord("two nodes are enough")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	cluster.Node(2).Restart()
}
