package console

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/looping"
	"weir/test/harness/testnode"
)

func TestLimitTheOneBadClientAmong200(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.createTopic("invoices", 3)
	for i := range 199 {
		id := fmt.Sprintf("svc-%03d", i)
		if i == 0 {
			id = markup
		}
		app := f.cluster.Client(t, kgo.ClientID(id))
		app.Produce(t.Context(), &kgo.Record{Topic: "invoices", Value: make([]byte, 500)}, nil)
	}
	looping.App{ID: "spinner", Request: looping.NewMetadata(), Connections: 4}.Start(t, f.cluster.Node(1).Addr)
	f.open("/clients?q=script")
	f.waitText(markup)
	f.open("/clients?view=topic")
	f.waitText("invoices")
	f.screenshot("clients-by-topic")
	f.click("By address")
	f.waitText("(other nodes)")
	f.screenshot("clients-by-address")
	f.click("By client")
	f.waitText("Client spinner asks for metadata in a loop")
	f.screenshot("clients")
	f.click("Limit this client")
	f.waitText("Add quota")
	f.screenshot("clients-quota")
	f.click("Preview")
	f.confirm("")
	f.waitText("The quota was set.")
	f.open("/clients?q=spinner")
	f.waitText("spinner")
	f.waitNoText("in a loop")
}
