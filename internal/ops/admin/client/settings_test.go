package client

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/cli"
)

func TestProducerSettings(t *testing.T) {
	for setting, want := range map[string]string{
		"acks=2":                                  "Invalid value 2 for configuration acks: String must be one of: all, -1, 0, 1",
		"linger.ms=soon":                          "Invalid value soon for configuration linger.ms: Not a number of type LONG",
		"batch.size=4294967296":                   "Invalid value 4294967296 for configuration batch.size: Not a number of type INT",
		"retries=-1":                              "Invalid value -1 for configuration retries: Value must be at least 0",
		"partitioner.class=my.Partitioner":        "Class my.Partitioner could not be found.",
		"interceptor.classes=my.Watcher":          "Class my.Watcher could not be found.",
		"compression.type=zstd":                   "",
		"acks=1":                                  "",
		"max.in.flight.requests.per.connection=1": "",
		"compression.gzip.level=3":                "",
		"partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner": "",
	} {
		key, value, _ := strings.Cut(setting, "=")
		p, err := NewProducer(&cli.Env{Stderr: new(bytes.Buffer)}, Options{Bootstrap: "localhost:1"}, Properties{key: value})
		if err == nil {
			p.Close()
		}
		if (err == nil) != (want == "") || err != nil && err.Error() != want {
			t.Errorf("%s: %v", setting, err)
		}
	}
}

func TestConsumerSettings(t *testing.T) {
	for setting, want := range map[string]string{
		"auto.offset.reset=middle":                         "Invalid value `middle`",
		"auto.offset.reset=by_duration:P1DT2H":             "",
		"auto.offset.reset=by_duration:P":                  "Invalid value",
		"fetch.max.wait.ms=0 metadata.max.age.ms=7200000":  "",
		"connections.max.idle.ms=-1":                       "",
		"connections.max.idle.ms=9223372036854775807":      "",
		"auto.offset.reset=none":                           "",
		"group.protocol=streams":                           "String must be one of (case insensitive): CONSUMER, CLASSIC",
		"group.protocol=Consumer":                          "",
		"partition.assignment.strategy=my.Assignor":        "Class my.Assignor could not be found.",
		"isolation.level=all":                              "String must be one of: read_committed, read_uncommitted",
		"group.protocol=consumer session.timeout.ms=10000": "session.timeout.ms cannot be set when group.protocol=CONSUMER",
	} {
		props := Properties{"group.id": "g"}
		for _, s := range strings.Fields(setting) {
			key, value, _ := strings.Cut(s, "=")
			props[key] = value
		}
		c, err := NewConsumer(&cli.Env{Stderr: new(bytes.Buffer)}, Options{Bootstrap: "localhost:1"}, props, Subscription{Topic: "t"})
		if err == nil {
			c.Close()
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", setting, err)
		}
	}
}

// What no setting of ours stands for is named.
func TestIdleSettings(t *testing.T) {
	s := &settings{props: Properties{"send.buffer.bytes": "1", "ssl.protocol": "TLS", "client.id": "c", "acks": "1", "x": ""}}
	s.delivery()
	if got := s.idle(); !slices.Equal(got, []string{"send.buffer.bytes", "x"}) {
		t.Error(got)
	}
}

// The sizes are those that Apache Kafka's producers name when a record is too long.
func TestSize(t *testing.T) {
	for n, want := range map[int]int{1100000: 1100088, 2000000: 2000088, 14: 99} {
		if got := Size(&kgo.Record{Value: make([]byte, n)}); got != want {
			t.Errorf("%d bytes: %d, not %d", n, got, want)
		}
	}
}

func TestShapeSize(t *testing.T) {
	r := &kgo.Record{Key: make([]byte, 3), Value: make([]byte, 200), Headers: []kgo.RecordHeader{{Key: "ab"}, {Key: "cd"}}}
	if got := (Shape{Key: 3, Value: 200, Headers: 2, HeaderKey: 2, HeaderValue: -1}).Size(); got != Size(r) {
		t.Errorf("%d, want %d", got, Size(r))
	}
	const most = math.MaxInt32
	if err := (&Producer{maxRequest: most}).CheckSize(Shape{most, most, most, most, most}.Size()); err == nil {
		t.Error("the largest record fits")
	}
}
