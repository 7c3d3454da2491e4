package topics

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/console/pagetest"
	"weir/weirtest"
)

// The leader does not count the replicas that are joining, so a topic takes writes while it grows from one to three.
func TestPagesAndDoctorAgreeWhileATopicGrows(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Nodes(3))
	c := pagetest.New(t, cluster.Bootstrap(), Register)
	ctx, adm := t.Context(), kadm.NewClient(client.Library(c.Client))
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// The throttle keeps the new replicas out of sync until it is lifted.
	throttle := func(op kadm.IncrementalOp) {
		t.Helper()
		must(adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: op, Name: "leader.replication.throttled.rate", Value: new("1")}}))
	}
	throttle(kadm.SetConfig)
	must(adm.CreateTopic(ctx, 1, 1, map[string]*string{
		"min.insync.replicas": new("2"), "leader.replication.throttled.replicas": new("*"),
	}, "grows"))
	producer, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(cluster.Bootstrap(), ",")...), kgo.DefaultProduceTopic("grows"))
	must(producer, err)
	defer producer.Close()
	for range 8 {
		value := make([]byte, 900_000)
		must(rand.Read(value))
		must(producer.ProduceSync(ctx, &kgo.Record{Value: value}).First())
	}
	refused := func(findings []doctor.Finding, err error) bool {
		t.Helper()
		must(findings, err)
		return slices.ContainsFunc(findings, func(f doctor.Finding) bool {
			return f.Severity == doctor.Broken && f.Title == "1 partition of grows refuses writes"
		})
	}
	pages := []string{"/topics", "/topics/topic?name=grows", "/topics/partition?name=grows&partition=0"}
	agree := func(health string) {
		t.Helper()
		for _, page := range pages {
			c.Await(page, ">"+health+"<")
		}
		if refused(doctor.Examine(ctx, c.Client, doctor.Options{Quick: true})) {
			t.Errorf("the pages say %q, but the doctor reports refused writes", health)
		}
		if err := produceOnce(t, cluster.Bootstrap()); err != nil {
			t.Errorf("the pages say %q, but a write with acks=all returns %v", health, err)
		}
	}
	agree("Healthy")

	preview := c.Post("/topics/replication", "name", "grows", "replicas", "3")
	c.Expect(c.Confirm(preview, ""), "The reassignment has started.")
	c.Await(pages[1], "Reassignment in progress")
	agree("Reassigning")

	throttle(kadm.DeleteConfig)
	c.Await(pages[2], "3 of 3")
	agree("Healthy")
}

// produceOnce writes a record with acks=all and does not retry.
func produceOnce(t *testing.T, bootstrap string) error {
	t.Helper()
	producer, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	return producer.ProduceSync(t.Context(), &kgo.Record{Topic: "grows"}).FirstErr()
}
