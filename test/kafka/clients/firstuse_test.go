package clients

import (
	"os/exec"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

// firstUsePartitions gives each broker a partition, so that some leaders learn of a topic after the client.
const firstUsePartitions = 3

// TestFirstUse lets each library use a topic that does not exist yet. No error may reach the application.
func TestFirstUse(t *testing.T) {
	together(t)
	m := newMeter(t, firstUsePartitions, testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{System: testnode.Ours}),
		Props: map[string]string{
			"auto.create.topics.enable": "true", "num.partitions": "3", "default.replication.factor": "3",
		},
	}))
	for _, l := range libraries {
		t.Run(string(l)+" producer", func(t *testing.T) { m.produceFirst(t, l) })
		if l != gauge.Librdkafka { // its subscriptions forbid the creation, whatever allow.auto.create.topics says
			t.Run(string(l)+" consumer", func(t *testing.T) { m.consumeFirst(t, l) })
		}
	}
	for name, program := range listOlderPrograms() {
		t.Run(name, func(t *testing.T) {
			c := startProgram(t, m.Nodes[0], name, name, program(t))
			c.send(30)
			c.join("a", "")
			c.awaitRecords()
			c.leave("a")
		})
	}
	t.Run("kcat", func(t *testing.T) {
		in := lines(30)
		kcat(t, m.Nodes[0], in, "-P", "-t", "kcat", "-p", "0")
		same(t, in, kcat(t, m.Nodes[0], nil, "-C", "-t", "kcat", "-e", "-q"))
	})
}

// listOlderPrograms returns the crews of the tested releases that have no gauge.
func listOlderPrograms() map[string]func(*testing.T) *exec.Cmd {
	return map[string]func(*testing.T) *exec.Cmd{
		"old-java":         func(t *testing.T) *exec.Cmd { return javaClient(t, javaOld, "v0") },
		"old-confluent-go": func(t *testing.T) *exec.Cmd { return goClient(t, "librdkafka") },
		"old-confluent-python": func(t *testing.T) *exec.Cmd {
			return exec.Command(python(t, confluentKafkaTxn), "testdata/confluent.py")
		},
		"old-kafka-python": func(t *testing.T) *exec.Cmd {
			return exec.Command(python(t, kafkaPython...), "testdata/kafka_python.py", "default")
		},
		"pykafka": func(t *testing.T) *exec.Cmd {
			return exec.Command(python(t, pykafka...), "testdata/pykafka_crew.py")
		},
	}
}

func (m *meter) produceFirst(t *testing.T, l gauge.Library) {
	producer := m.startCreating(t, l, gauge.Producer, "written-by-"+string(l))
	gauges := []*gauge.Gauge{producer}
	gauge.AwaitProgress(t, gapPatience, gauges)
	producer.CheckNoErrors(t)
	gauge.CheckStored(t, gapPatience, gauges, kgo.SeedBrokers(m.addrs...))
}

func (m *meter) consumeFirst(t *testing.T, l gauge.Library) {
	name := "read-by-" + string(l)
	consumer := m.startCreating(t, l, gauge.Consumer, name)
	testnode.Until(t, gapPatience, "the consumer creates its topic", func() error {
		topics, err := m.admin.ListTopics(t.Context(), name)
		if err != nil {
			return err
		}
		return topics.Error()
	})
	producer := m.startCreating(t, gauge.FranzGo, gauge.Producer, name)
	gauge.AwaitProgress(t, gapPatience, []*gauge.Gauge{producer, consumer})
	consumer.CheckNoErrors(t)
}

// startCreating starts a client with default settings, except that it may create its topic.
func (m *meter) startCreating(t *testing.T, l gauge.Library, role gauge.Role, topic string) *gauge.Gauge {
	spec := gauge.Spec{
		Library: l, Role: role, Name: string(l) + "-" + string(role), Servers: m.addrs,
		Topic: topic, Partitions: firstUsePartitions, Interval: 100 * time.Millisecond,
		Options: []kgo.Opt{kgo.AllowAutoTopicCreation()},
	}
	return startGauge(t, spec)
}
