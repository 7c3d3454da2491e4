package registry

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

const plainJSON = `{"card":"secret"}`

// framed returns a value of schemaOf, which has one byte.
func framed(id int) []byte { return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), 'x') }

func createRequiring(t *testing.T, n *testnode.Node, name string, replicas [][]int32, settings ...string) error {
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, -1, -1
	for i, ids := range replicas {
		rt.ReplicaAssignment = append(rt.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: ids})
	}
	for _, setting := range append(settings, config.KeyRequireValueSchema+"=true") {
		key, value, _ := strings.Cut(setting, "=")
		rt.Configs = append(rt.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, rt)
	res, err := req.RequestWith(t.Context(), n.Client(t))
	must(t, err)
	if row := res.Topics[0]; row.ErrorCode != 0 {
		return fmt.Errorf("%w: %s", kerr.ErrorForCode(row.ErrorCode), *row.ErrorMessage)
	}
	n.WaitLeaders(t)
	return nil
}

// writer sends batches to partition 0 of a topic, and retries nothing.
type writer struct {
	t       *testing.T
	broker  *kgo.Broker
	topic   string
	options batch.Options
}

func newWriter(t *testing.T, n *testnode.Node, topic string) *writer {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12) // it names topics
	client := n.Client(t, kgo.MaxVersions(versions), kgo.ClientID("till"))
	return &writer{t, client.Broker(int(n.ID)), topic, batch.NewOptions()}
}

func (w *writer) send(values ...[]byte) kmsg.ProduceResponseTopicPartition {
	w.t.Helper()
	b := batch.NewBuilder(w.options)
	for _, value := range values {
		b.Append(time.Now().UnixMilli(), nil, value, nil)
	}
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{
		{Topic: w.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}},
	}
	res, err := req.RequestWith(w.t.Context(), w.broker)
	must(w.t, err)
	return res.Topics[0].Partitions[0]
}

func (w *writer) want(want error, values ...[]byte) kmsg.ProduceResponseTopicPartition {
	w.t.Helper()
	row := w.send(values...)
	if got := kerr.ErrorForCode(row.ErrorCode); !errors.Is(got, want) {
		w.t.Fatalf("got %v, want %v: %+v", got, want, row)
	}
	return row
}

// writeUnanswered sends each record in a request of its own, with acks=0.
func writeUnanswered(t *testing.T, n *testnode.Node, topic string, records ...*kgo.Record) *kgo.Client {
	client := n.Client(t, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(),
		kgo.RequiredAcks(kgo.NoAck()))
	for _, r := range records {
		must(t, client.ProduceSync(t.Context(), r).FirstErr())
	}
	return client
}

func readCommitted(t *testing.T, n *testnode.Node, topic string, count int) (keys []string) {
	client := n.Client(t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	for len(keys) < count {
		fetches := client.PollFetches(ctx)
		must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { keys = append(keys, string(r.Key)) })
	}
	return keys
}

func TestRequiredSchemas(t *testing.T) {
	t.Parallel()
	metrics := fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
	n := start(t, testnode.New(t, testnode.Options{Props: map[string]string{
		"weir.metrics.listener": metrics, "weir.metrics.client.names.enable": "true",
	}}))
	create := func(t *testing.T, name string, settings ...string) (id int) {
		must(t, createRequiring(t, n, name, [][]int32{{n.ID}}, settings...))
		id, err := n.Registry(t).RegisterSchema(t.Context(), name+"-value", sr.Schema{Schema: schemaOf(name)}, -1, -1)
		must(t, err)
		return id
	}

	t.Run("refusals", func(t *testing.T) {
		id := create(t, "full", config.KeyValidationLevel+"=full", "message.timestamp.type=LogAppendTime")
		w := newWriter(t, n, "full")
		row := w.want(kerr.InvalidRecord, framed(id), []byte(plainJSON), nil, framed(id)[:5], framed(id+100))
		var got []string
		for _, e := range row.ErrorRecords {
			got = append(got, fmt.Sprintf("%d %.23s", e.RelativeOffset, *e.ErrorMessage))
		}
		want := []string{"1 the value has no schema", "3 the value is not valid ", "4 the value has a schema "}
		if !slices.Equal(got, want) || !strings.Contains(*row.ErrorMessage, "Topic full requires") {
			t.Errorf("got %q and %q", got, *row.ErrorMessage)
		}
		if row := w.want(nil, framed(id), nil); row.BaseOffset != 0 {
			t.Errorf("a refused record was stored: %+v", row)
		}
		old := n.Client(t, kgo.MaxVersions(kversion.V0_10_0()), kgo.DefaultProduceTopic("full"))
		must(t, old.ProduceSync(t.Context(), kgo.SliceRecord(framed(id))).FirstErr())
		err := old.ProduceSync(t.Context(), kgo.StringRecord("{}")).FirstErr()
		if !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("a message set got %v", err)
		}
	})

	t.Run("sequences", func(t *testing.T) {
		id := create(t, "once")
		w := newWriter(t, n, "once")
		var err error
		w.options.ProducerID, w.options.ProducerEpoch, err = n.Client(t).ProducerID(t.Context())
		must(t, err)
		at := func(sequence int32) *writer { w.options.BaseSequence = sequence; return w }
		at(0).want(nil, framed(id))
		at(1).want(kerr.InvalidRecord, []byte(plainJSON))
		for sequence := range int32(4) { // these were in flight behind it
			at(2+sequence).want(kerr.OutOfOrderSequenceNumber, framed(id))
		}
		at(1).want(nil, framed(id))
		_, err = n.Registry(t).DeleteSubject(t.Context(), "once-value", sr.SoftDelete)
		must(t, err)
		if row := at(1).want(nil, framed(id)); row.BaseOffset != 1 {
			t.Errorf("a retry got %+v", row)
		}
		at(2).want(kerr.InvalidRecord, framed(id))
	})

	t.Run("a producer goes on in order", func(t *testing.T) {
		id := create(t, "ordered")
		client := n.Client(t, kgo.DefaultProduceTopic("ordered"), kgo.ProducerLinger(0))
		var stored []string // the client calls back in order
		for i := range 300 {
			r := kgo.KeySliceRecord(fmt.Append(nil, i), framed(id))
			if i%100 == 50 {
				r.Value = []byte(plainJSON)
			}
			if i%100 == 0 {
				must(t, client.Flush(t.Context()))
				must(t, client.ProduceSync(t.Context(), r).FirstErr())
				stored = append(stored, string(r.Key))
				continue
			}
			client.Produce(t.Context(), r, func(r *kgo.Record, err error) {
				if err == nil {
					stored = append(stored, string(r.Key))
				} else if !errors.Is(err, kerr.InvalidRecord) {
					t.Error(err)
				}
			})
		}
		must(t, client.Flush(t.Context()))
		got := readCommitted(t, n, "ordered", len(stored))
		if !slices.Equal(got, stored) || slices.Contains(got, "50") {
			t.Errorf("read %v, but these were acknowledged: %v", got, stored)
		}
	})

	t.Run("each key takes effect at once", func(t *testing.T) {
		_, err := n.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "live")
		must(t, err)
		id, err := register(t, n, "Live") // a subject that is named after its type
		must(t, err)
		client := n.Client(t, kgo.DefaultProduceTopic("live"), kgo.ProducerLinger(0), kgo.DisableIdempotentWrite())
		for _, step := range []struct {
			setting string
			want    error
		}{
			{"confluent.key.schema.validation=true", kerr.InvalidRecord},
			{"confluent.key.subject.name.strategy=" + string(config.RecordName), nil},
			{"confluent.value.schema.validation=true", kerr.InvalidRecord},
			{"confluent.value.subject.name.strategy=" + string(config.RecordName), nil},
			{"confluent.schema.validation.context.name=.east", kerr.InvalidRecord},
			{"confluent.schema.validation.context.name=default", nil},
			{"weir.schema.validation.level=full", kerr.InvalidRecord},
			{"weir.schema.validation.mode=trial", nil},
		} {
			if out := testnode.Weir(t, "", "topic", "set", "live", step.setting, "--yes", "-b", n.Addr); out.Code != 0 {
				t.Fatalf("%s: %+v", step.setting, out)
			}
			testnode.Until(t, testnode.Patience, step.setting, func() error {
				truncated := kgo.KeySliceRecord(framed(id), framed(id)[:5])
				if err := client.ProduceSync(t.Context(), truncated).FirstErr(); !errors.Is(err, step.want) {
					return errors.Join(errors.New("the outcome is unchanged"), err)
				}
				return nil
			})
		}
	})

	t.Run("a transaction aborts", func(t *testing.T) {
		id := create(t, "txn")
		client := n.Client(t, kgo.DefaultProduceTopic("txn"), kgo.TransactionalID("till"))
		write := func(key string, value []byte) error {
			return client.ProduceSync(t.Context(), kgo.KeySliceRecord([]byte(key), value)).FirstErr()
		}
		must(t, client.BeginTransaction())
		must(t, write("aborted", framed(id)))
		if err := write("refused", framed(id+100)); !errors.Is(err, kerr.InvalidRecord) {
			t.Fatalf("got %v", err)
		}
		must(t, client.EndTransaction(t.Context(), kgo.TryAbort))
		must(t, client.BeginTransaction())
		must(t, write("committed", framed(id)))
		must(t, client.EndTransaction(t.Context(), kgo.TryCommit))
		if got := readCommitted(t, n, "txn", 1); !slices.Equal(got, []string{"committed"}) {
			t.Errorf("read %v", got)
		}
	})

	t.Run("from a trial to enforcement", func(t *testing.T) {
		id := create(t, "trial", config.KeyValidationMode+"=trial")
		w := newWriter(t, n, "trial")
		w.want(nil, framed(id), []byte(plainJSON))
		w.want(nil, framed(id), framed(id+100))
		weir := func(line string) string {
			out := testnode.Weir(t, "", append(strings.Fields(line), "-b", n.Addr)...)
			if out.Code != 0 || strings.Contains(out.Stdout, "secret") {
				t.Fatalf("weir %s: %+v", line, out)
			}
			return out.Stdout + out.Stderr
		}
		type offender struct {
			Topic, User, ClientID   string
			Refused, Stored, Offset int
		}
		testnode.Until(t, testnode.Patience, "both offences", func() error {
			var got []offender
			must(t, json.Unmarshal([]byte(weir("top --offenders --output json")), &got))
			if !slices.Contains(got, offender{"trial", "ANONYMOUS", "till", 0, 2, 3}) {
				return fmt.Errorf("got %+v", got)
			}
			return nil
		})
		weir("topic set trial --yes " + config.KeyValidationMode + "=enforce")
		testnode.Until(t, testnode.Patience, "a refusal", func() error {
			if row := w.send([]byte(plainJSON)); row.ErrorCode != kerr.InvalidRecord.Code {
				return fmt.Errorf("got %+v", row)
			}
			return nil
		})
		res, err := http.Get("http://" + metrics + "/metrics")
		must(t, err)
		defer res.Body.Close()
		scraped, err := io.ReadAll(res.Body)
		must(t, err)
		shown := weir("top") + weir("top --offenders") + weir("topic describe trial --usage")
		t.Log(shown)
		for _, want := range []string{
			"see weir top --offenders", "Wrong schema:   1 refused", "the value has no schema id",
			`weir_schema_invalid_records_total{outcome="refused",topic="trial"} 1`,
			`weir_schema_offender_records{client_id="till",topic="trial",user="ANONYMOUS"}`,
		} {
			if !strings.Contains(shown+string(scraped), want) {
				t.Errorf("nothing shows %s", want)
			}
		}
	})
}

func TestUnansweredWritesLoseOnlyOffenders(t *testing.T) {
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{}))
	must(t, createRequiring(t, n, "unanswered", [][]int32{{n.ID}}))
	id, err := n.Registry(t).RegisterSchema(t.Context(), "unanswered-value", sr.Schema{Schema: schemaOf("a")}, -1, -1)
	must(t, err)
	var want []string
	var sent []*kgo.Record
	for i := range 100 {
		sent = append(sent, kgo.KeySliceRecord(fmt.Append(nil, i), framed(id)))
		if i%10 == 0 {
			sent[i].Value = framed(id + 100)
		} else {
			want = append(want, string(sent[i].Key))
		}
	}
	writeUnanswered(t, n, "unanswered", sent...).Close()
	if got := readCommitted(t, n, "unanswered", len(want)); !slices.Equal(got, want) {
		t.Errorf("read %v", got)
	}
}

// Another program writes the schemas here.
func TestRequiredSchemasWithoutARegistry(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Security: &testnode.Security{}})
	n.Start(t)
	err := createRequiring(t, n, "orders", [][]int32{{n.ID}})
	if !errors.Is(err, kerr.InvalidConfig) || !strings.Contains(err.Error(), "needs a schema registry") {
		t.Fatalf("got %v", err)
	}
	createTopic(t, n, 1, stored("orders-value", 7))
	turnOn := []kadm.AlterConfig{{Name: config.KeyRequireKeySchema, Value: new("true")}}
	res, err := n.Admin(t).AlterTopicConfigs(t.Context(), turnOn, topic)
	if must(t, err); !errors.Is(res[0].Err, kerr.InvalidConfig) {
		t.Fatalf("got %+v", res)
	}
	must(t, createRequiring(t, n, "orders", [][]int32{{n.ID}}, "message.timestamp.type=LogAppendTime"))
	w := newWriter(t, n, "orders")
	w.want(nil, framed(7))
	w.want(kerr.InvalidRecord, framed(8))
}

func TestNewSchemasPassThroughAFailover(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testnode.Nodes(3, testnode.Member{})...)
	for _, n := range c.Nodes {
		n.EnableRegistry(t)
	}
	c.Start(t)
	replicas := [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}
	must(t, createRequiring(t, c.Node(1), "orders", replicas, config.KeyValidationLevel+"=full"))
	client := c.Client(t, kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.ProducerLinger(0))
	version := 0
	registerAt := func(n *testnode.Node) (id int) {
		version++
		s := sr.Schema{Schema: fmt.Sprintf(`{"type":"fixed","name":"a","size":1,"v":%d}`, version)}
		testnode.Until(t, testnode.Patience, "a registration", func() (err error) {
			id, err = n.Registry(t).RegisterSchema(t.Context(), "orders-value", s, -1, -1)
			return err
		})
		return id
	}
	writeEverywhere := func(id int) error {
		value := framed(id)
		records := []*kgo.Record{{Value: value}, {Value: value, Partition: 1}, {Value: value, Partition: 2}}
		return client.ProduceSync(t.Context(), records...).FirstErr()
	}
	for i := range 9 {
		must(t, writeEverywhere(registerAt(c.Nodes[i%3])))
	}
	leader := c.WaitRegistryLeader(t)
	id := registerAt(leader)
	leader.Kill(t)
	must(t, writeEverywhere(id))
	id = registerAt(c.Node(leader.ID%3 + 1))
	must(t, writeEverywhere(id))
	if err := writeEverywhere(id + 1); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("an unknown id got %v", err)
	}
}

func TestUnknownIDWaitsForTheRegistry(t *testing.T) {
	t.Parallel()
	c := startMixed(t)
	registry, n := c.Node(2), c.Node(3)
	registerValue := func(name string) int {
		id, err := registry.Registry(t).RegisterSchema(t.Context(), name+"-value", sr.Schema{Schema: `"int"`}, -1, -1)
		must(t, err)
		return id
	}
	id := registerValue("orders")
	registerValue("trial")
	must(t, createRequiring(t, n, "orders", [][]int32{{n.ID}}))
	must(t, createRequiring(t, n, "trial", [][]int32{{n.ID}}, config.KeyValidationMode+"=trial"))
	w := newWriter(t, n, "orders")
	registry.Kill(t) // before broker 3 has read anything
	writeUnanswered(t, n, "orders", kgo.KeySliceRecord([]byte("unanswered"), framed(id)))
	w.want(kerr.NotEnoughReplicas, framed(id))
	w.want(kerr.InvalidRecord, []byte(plainJSON))
	newWriter(t, n, "trial").want(nil, framed(id))
	registry.Start(t)
	testnode.Until(t, testnode.Patience, "a write", func() error {
		err := kerr.ErrorForCode(w.send(framed(id)).ErrorCode)
		if err != nil && !kerr.IsRetriable(err) {
			t.Fatal(err)
		}
		return err
	})
	if got := readCommitted(t, n, "orders", 2); !slices.Contains(got, "unanswered") {
		t.Errorf("read %q", got)
	}
	registry.Kill(t)
	w.want(nil, framed(id))
}

// A restore into a running cluster appends like a mirror.
func TestMirrorIsNotChecked(t *testing.T) {
	t.Parallel()
	source := testnode.New(t, testnode.Options{})
	source.Start(t)
	n := start(t, testnode.New(t, testnode.Options{ClusterID: "YmFja3VwLWNsdXN0ZXItMQ"}))
	_, err := source.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	weir := func(line string) error {
		if out := testnode.Weir(t, "", append(strings.Fields(line), "-b", n.Addr)...); out.Code != 0 {
			return fmt.Errorf("%+v", out)
		}
		return nil
	}
	must(t, weir("mirror --name dr --create --topics orders --source-bootstrap-server "+source.Addr))
	testnode.Until(t, testnode.Patience, "the mirror", func() error {
		return weir("topic set orders --yes " + config.KeyRequireValueSchema + "=true")
	})
	client := source.Client(t, kgo.DefaultProduceTopic("orders"))
	must(t, client.ProduceSync(t.Context(), kgo.KeyStringRecord("plain", plainJSON)).FirstErr())
	if got := readCommitted(t, n, "orders", 1); got[0] != "plain" {
		t.Errorf("read %v", got)
	}
}
