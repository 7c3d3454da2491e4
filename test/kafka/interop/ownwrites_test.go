package interop

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// A broker shows a change in its next response, whichever system the controller is.
func TestBrokerReadsItsOwnWrites(t *testing.T) {
	t.Parallel()
	for _, controller := range []testnode.System{testnode.Ours, testnode.Apache} {
		t.Run(string(controller), func(t *testing.T) {
			if controller == testnode.Apache {
				testnode.Oracle(t)
			}
			cluster := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{
				{System: controller, Roles: testnode.ControllerOnly}, {Roles: testnode.BrokerOnly},
			}})
			cluster.Start(t)
			n := cluster.Node(2)
			c := configurer{t: t, system: testnode.Ours, n: n, client: n.Client(t)}
			if _, err := n.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
				t.Fatal(err)
			}
			for i := range 30 {
				value := strconv.Itoa(50_000 + i)
				c.requireChange(kmsg.ConfigResourceTypeTopic, "t", "retention.ms", value)
				c.requireChange(kmsg.ConfigResourceTypeBroker, "2", "log.retention.ms", value)
				c.requireChange(kmsg.ConfigResourceTypeGroupConfig, "g", "consumer.session.timeout.ms", value)
			}
			if log := n.LogText(t); strings.Contains(log, "before this node shows its result") {
				t.Errorf("the broker did not catch up:\n%s", log)
			}
		})
	}
}

func (c *configurer) requireChange(kind kmsg.ConfigResourceType, name, key, value string) {
	c.t.Helper()
	result := c.alter(kind, name, []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}})
	if row := c.describe(kind, name, key); result != "ok" || !strings.HasPrefix(row, value+" ") {
		c.t.Fatalf("%s=%s: %s, and then %s", key, value, result, row)
	}
}
