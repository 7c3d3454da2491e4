package topics

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/console/pagetest"
	"weir/weirtest"
)

func TestUsersAreNamed(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Topic("orders", 1))
	writer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.ClientID("<i>shop</i>"))
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	if err := writer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	c.Await("/topics/usage?name=orders", "shop")
	preview := c.Post("/topics/delete", "name", "orders")
	c.Expect(preview, "Who uses it", "Writer", "shop")
	c.Expect(c.Confirm(preview, "orders"), "Topic orders was deleted.")
}
