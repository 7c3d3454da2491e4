package interop

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// A leader of Apache Kafka applies the minimums that Weir's controller has stored.
func TestKafkaAgreesOnTheBuiltInMinimum(t *testing.T) {
	testnode.Oracle(t)
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{
		{System: testnode.Apache, Roles: testnode.BrokerOnly},
		{Roles: testnode.BrokerOnly}, {Roles: testnode.BrokerOnly}, {Roles: testnode.ControllerOnly},
	}})
	c.Node(4).Start(t)
	c.Node(1).Start(t)
	kafka := c.Node(1)
	topics := func(args ...string) testnode.Output {
		return testnode.Weir(t, "", append([]string{"topics", "--bootstrap-server", kafka.Addr}, args...)...)
	}
	create := func(args ...string) {
		if out := topics(append([]string{"--create", "--topic"}, args...)...); out.Code != 0 {
			t.Fatalf("creating %v: %+v", args, out)
		}
	}
	create("grown")
	c.Node(2).Start(t)
	c.Node(3).Start(t)
	create("two", "--replica-assignment", "1:2")
	create("three", "--replica-assignment", "1:2:3")
	await := func(topic, want string) {
		testnode.Until(t, 90*time.Second, topic+" with "+want, func() error {
			out := topics("--describe", "--topic", topic)
			if !strings.Contains(out.Stdout, want) {
				return fmt.Errorf("it is %s", out.Stdout)
			}
			return nil
		})
	}
	await("two", "min.insync.replicas=1")
	await("three", "min.insync.replicas=2")
	await("grown", "min.insync.replicas=2")
	c.Node(3).Stop(t)
	c.Node(2).Stop(t)

	client := kafka.Client(t, kgo.RecordRetries(1), kgo.DisableIdempotentWrite())
	refused := kerr.NotEnoughReplicas
	for topic, want := range map[string]error{"two": nil, "three": refused, "grown": refused} {
		await(topic, "Isr: 1\t")
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr(); !errors.Is(err, want) {
			t.Errorf("a write to %s got %v, want %v", topic, err, want)
		}
	}
}
