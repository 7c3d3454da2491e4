package monitoring

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
	"weir/test/harness/tierload"
)

const metricsKey = "weir.metrics.listener"

type cluster struct {
	*testnode.Cluster
	client *kgo.Client
	admin  *kadm.Client
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func freeAddress(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t)) }

func startCluster(t *testing.T, o testnode.ClusterOptions) *cluster {
	maps.Copy(o.Props, tierload.Props(3))
	o.Props["weir.remote.storage.url"] = "file://" + testnode.TempDir(t)
	c := &cluster{Cluster: testnode.NewCluster(t, o)}
	for _, n := range c.Nodes {
		n.SetProp(t, metricsKey, freeAddress(t))
	}
	c.Start(t)
	c.client = c.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(50*time.Millisecond))
	c.admin = kadm.NewClient(c.client)
	return c
}

func (c *cluster) createTopic(t *testing.T, name string, partitions int32, replicas int16, configs map[string]*string) {
	t.Helper()
	_, err := c.admin.CreateTopic(t.Context(), partitions, replicas, configs, name)
	check(t, err)
}

// produce writes each record as a batch of its own.
func (c *cluster) produce(t *testing.T, topic string, partition int32, records int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	for range records {
		check(t, c.client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: make([]byte, 2000)}).FirstErr())
	}
}

func (c *cluster) commit(t *testing.T, group, topic string, partitions int32, offset int64) {
	t.Helper()
	var offsets kadm.Offsets
	for p := range partitions {
		offsets.AddOffset(topic, p, offset, -1)
	}
	testnode.Until(t, testnode.Patience, "commit", func() error { return c.admin.CommitAllOffsets(t.Context(), group, offsets) })
}

// load leaves the tiered topic orders with three partitions of 10, 11 and 12 flushed records, of which the group billing has
// consumed 4 each, and causes one error.
func (c *cluster) load(t *testing.T, replicas int16) {
	c.createTopic(t, "orders", 3, replicas, map[string]*string{"flush.messages": new("1"), "remote.storage.enable": new("true")})
	for p := range int32(3) {
		c.produce(t, "orders", p, 10+int(p))
	}
	c.commit(t, "billing", "orders", 3, 4)
	if _, err := c.admin.CreateTopic(t.Context(), 1, 1, nil, "no spaces"); !errors.Is(err, kerr.InvalidTopicException) {
		t.Fatalf("creating a topic with an invalid name: %v", err)
	}
}

type series struct {
	node   int32
	name   string
	kind   string
	help   string
	labels map[string]string
	value  float64 // of a summary, its count
}

type scraped []series

func (c *cluster) scrape(t *testing.T, nodes ...*testnode.Node) (all scraped) {
	t.Helper()
	client := http.Client{Timeout: testnode.Patience}
	prefix := "http://"
	if c.Secured != nil {
		client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: c.Secured.CA.Pool()}}
		defer client.CloseIdleConnections()
		prefix = "https://" + testnode.AdminUser + ":" + testnode.Password(testnode.AdminUser) + "@"
	}
	for _, n := range nodes {
		res, err := client.Get(prefix + n.Prop(metricsKey) + "/metrics")
		check(t, err)
		parser := expfmt.NewTextParser(model.LegacyValidation)
		families, err := parser.TextToMetricFamilies(res.Body)
		check(t, err, res.Body.Close())
		for name, f := range families {
			for _, m := range f.GetMetric() {
				s := series{node: n.ID, name: name, kind: strings.ToLower(f.GetType().String()), help: f.GetHelp(), labels: map[string]string{}}
				s.value = m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetSummary().GetSampleCount())
				for _, l := range m.GetLabel() {
					s.labels[l.GetName()] = l.GetValue()
				}
				all = append(all, s)
			}
		}
	}
	return all
}

// find returns the series of a name that have the labels, given as name, value, name, value.
func (all scraped) find(name string, labels ...string) (found scraped) {
	for _, s := range all {
		match := s.name == name
		for i := 0; match && i < len(labels); i += 2 {
			match = s.labels[labels[i]] == labels[i+1]
		}
		if match {
			found = append(found, s)
		}
	}
	return found
}

func (all scraped) sum() (total float64) {
	for _, s := range all {
		total += s.value
	}
	return total
}

// one returns an error unless there is exactly one such series, and it has the value.
func (all scraped) one(want float64, name string, labels ...string) error {
	if found := all.find(name, labels...); len(found) != 1 || found[0].value != want {
		return fmt.Errorf("%s%q: %d series with the sum %v, want one of %v", name, labels, len(found), found.sum(), want)
	}
	return nil
}

func (all scraped) none(name string, labels ...string) error {
	if found := all.find(name, labels...); len(found) > 0 {
		return fmt.Errorf("%s%q: %d series with the sum %v, want none", name, labels, len(found), found.sum())
	}
	return nil
}

func (all scraped) positive(name string, labels ...string) error {
	if sum := all.find(name, labels...).sum(); !(sum > 0) {
		return fmt.Errorf("%s%q is %v", name, labels, sum)
	}
	return nil
}
