package monitoring

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/test/harness/testnode"
)

// Kubernetes takes /insyncz for readiness, so a drained broker that failed it would block every update.
func TestDrainedBroker(t *testing.T) {
	c := startCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Faulty:  true,
		Props:   map[string]string{"replica.fetch.max.bytes": "1024"},
	})
	drained := c.Node(3)
	c.createTopic(t, "orders", 1, 3, nil)
	c.until(t, "a leader's opinions of its followers", c.Nodes, func(all scraped) []error {
		c.produce(t, "orders", 0, 1)
		return []error{
			all.positive("weir_follower_wait_seconds"), all.positive("weir_follower_opinion", "opinion", "normal"),
			all.positive("weir_broker_peak_bytes_per_second"), all.one(0, "weir_broker_drained", "id", "3"),
		}
	})

	c.alterBrokers(t, kadm.AlterConfig{Name: image.DrainKey(drained.ID), Value: new(string(drain.Manual))})
	c.until(t, "the drain", c.Nodes, func(all scraped) []error {
		return []error{
			all.one(1, "weir_broker_drained", "id", "3"), all.one(0, "weir_broker_drained", "id", "1"),
			all.one(2, "kafka_cluster_partition_insyncreplicascount", "topic", "orders"),
		}
	})
	awaitInSyncStatus(t, drained, http.StatusOK)
	c.awaitDrainedLag(t, func(all scraped) error { return all.one(0, drainedLag, "id", "3") })

	drained.Faults(t, "write "+drained.LogDirs[0]+"/orders-0/*.log 400ms")
	c.produce(t, "orders", 0, 200) // one in each fetch, so this lag outlasts the checks
	awaitInSyncStatus(t, drained, http.StatusServiceUnavailable)
	c.awaitDrainedLag(t, func(all scraped) error { return all.positive(drainedLag, "id", "3") })
	testnode.Until(t, testnode.Patience, "the doctor's finding", func() error {
		out := testnode.Weir(t, "", "doctor", "--quick", "--bootstrap-server", c.Node(1).Addr)
		if !strings.Contains(out.Stdout, "records behind in 1 partition (orders-0)") {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	drained.Faults(t)
	awaitInSyncStatus(t, drained, http.StatusOK)
	c.awaitDrainedLag(t, func(all scraped) error { return all.one(0, drainedLag, "id", "3") })
}

const drainedLag = "weir_broker_drained_lag_records"

func (c *cluster) awaitDrainedLag(t *testing.T, expect func(scraped) error) {
	t.Helper()
	c.until(t, "the lag of the drained broker", c.Nodes, func(all scraped) []error {
		return []error{expect(all), all.one(0, drainedLag, "id", "1")}
	})
}

func (c *cluster) alterBrokers(t *testing.T, change kadm.AlterConfig) {
	t.Helper()
	responses, err := c.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{change})
	check(t, err)
	for _, r := range responses {
		check(t, r.Err)
	}
}

func awaitInSyncStatus(t *testing.T, n *testnode.Node, want int) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "/insyncz", func() error { return checkInSyncStatus(n, want) })
}

func checkInSyncStatus(n *testnode.Node, want int) error {
	client := http.Client{Timeout: testnode.Patience}
	res, err := client.Get("http://" + n.Prop(metricsKey) + "/insyncz")
	if err != nil {
		return err
	}
	if res.StatusCode != want {
		err = fmt.Errorf("status %d, want %d", res.StatusCode, want)
	}
	return errors.Join(err, res.Body.Close())
}
