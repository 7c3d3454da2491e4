package migration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

const partitions = 3

// workload uses a cluster while its nodes are replaced, and checks that nothing is lost.
type workload struct {
	cluster *cluster
	admin   *kadm.Client
	steps   int
	load    *load.Load
}

// retiredConfigs are accepted by Kafka 3.9, and unknown since 4.0.
func retiredConfigs() map[string]*string {
	return map[string]*string{
		"message.format.version":              kadm.StringPtr("3.0"),
		"message.downconversion.enable":       kadm.StringPtr("false"),
		"message.timestamp.difference.max.ms": kadm.StringPtr("86400000"),
	}
}

// retry repeats a request with a time limit for each attempt, since any node may just have stopped.
func retry(t *testing.T, what string, request func(context.Context) error) {
	t.Helper()
	testnode.Until(t, patience, what, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := request(ctx)
		if err != nil {
			time.Sleep(200 * time.Millisecond) // backs off from a node that is starting
		}
		return err
	})
}

func newWorkload(t *testing.T, c *cluster, retired bool) *workload {
	w := &workload{cluster: c, admin: kadm.NewClient(c.Client(t))}
	configs := map[string]*string{"retention.ms": kadm.StringPtr("123456789")}
	defaults := []kadm.AlterConfig{{Name: "log.retention.bytes", Value: kadm.StringPtr("987654321")}}
	if retired {
		maps.Copy(configs, retiredConfigs())
		defaults = append(defaults, kadm.AlterConfig{Name: "log.message.timestamp.difference.max.ms", Value: kadm.StringPtr("86400000")})
	}
	if c.Secured != nil {
		w.grantAccess(t)
	}
	w.createTopic(t, "load", partitions, configs)
	w.createTopic(t, "steps", 1, configs)
	retry(t, "broker defaults", func(ctx context.Context) error {
		rs, err := w.admin.AlterBrokerConfigs(ctx, defaults)
		if err != nil {
			return err
		}
		return rs[0].Err
	})
	for _, args := range [][]string{
		{"--add-config", "producer_byte_rate=1234567"},
		{"--add-config", "SCRAM-SHA-256=[password=secret]"},
	} {
		if out := c.runTool(t, "configs", append([]string{"--alter", "--user", "alice"}, args...)...); out.Code != 0 {
			t.Fatalf("%+v", out)
		}
	}
	w.step(t)
	return w
}

func (w *workload) createTopic(t *testing.T, name string, partitions int32, configs map[string]*string) {
	retry(t, "topic "+name, func(ctx context.Context) error {
		_, err := w.admin.CreateTopic(ctx, partitions, -1, configs, name)
		if errors.Is(err, kerr.TopicAlreadyExists) { // an earlier attempt succeeded
			return nil
		}
		return err
	})
}

func (w *workload) start(t *testing.T) {
	w.load = load.Start(t, load.Config{
		Topic: "load", Partitions: partitions, Client: w.cluster.ClientAs(t, appUser, kgo.MetadataMinAge(100*time.Millisecond)).Opts(),
		Writers: []load.Writer{{Sync: true}}, Interval: 300 * time.Millisecond, Patience: patience, RetryReads: true,
	})
}

// step creates a topic, commits a transaction, has a group read exactly that transaction, and compares the stored settings.
func (w *workload) step(t *testing.T) {
	w.steps++
	name := fmt.Sprint("step-", w.steps)
	w.createTopic(t, name, 1, nil)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()

	producer := w.cluster.ClientAs(t, appUser, kgo.TransactionalID("steps"), kgo.TransactionTimeout(patience), kgo.RetryTimeout(patience))
	defer producer.Close()
	retry(t, "a producer id", func(ctx context.Context) error {
		_, _, err := producer.ProducerID(ctx)
		return err
	})
	check(t, producer.BeginTransaction())
	check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "steps", Value: []byte(name)}).FirstErr())
	check(t, producer.EndTransaction(ctx, kgo.TryCommit))

	consumer := w.cluster.ClientAs(t, appUser, kgo.ConsumerGroup("resting"), kgo.ConsumeTopics("steps"), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond))
	defer consumer.Close()
	var got []*kgo.Record
	for len(got) == 0 {
		got = consumer.PollFetches(ctx).Records()
		check(t, ctx.Err())
	}
	if len(got) != 1 || string(got[0].Value) != name {
		t.Fatalf("the group read %d records from %s on, want only %s", len(got), got[0].Value, name)
	}
	check(t, consumer.CommitRecords(ctx, got...))
	retry(t, "stored settings", w.compareSettings)
	if w.cluster.Secured != nil {
		w.checkAccess(t)
	}
}

func (w *workload) compareTopic(ctx context.Context, topic string, want map[string]*string) error {
	described, err := w.admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return err
	}
	got := map[string]string{}
	for _, c := range described[0].Configs {
		got[c.Key] = c.MaybeValue()
	}
	for key, value := range want {
		if got[key] != *value {
			return fmt.Errorf("%s of %s is %q, want %s", key, topic, got[key], *value)
		}
	}
	return nil
}

func (w *workload) compareSettings(ctx context.Context) error {
	want := map[string]*string{"retention.ms": kadm.StringPtr("123456789"), "retention.bytes": kadm.StringPtr("987654321")}
	if err := w.compareTopic(ctx, "load", want); err != nil {
		return err
	}
	quotas, err := w.admin.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return err
	}
	if len(quotas) != 1 || quotas[0].Values[0].Value != 1234567 {
		return fmt.Errorf("quotas: %v", quotas)
	}
	users, err := w.admin.DescribeUserSCRAMs(ctx, "alice")
	if err == nil && len(users["alice"].CredInfos) != 1 {
		return fmt.Errorf("users: %v", users)
	}
	return err
}

// alterOldTopic shows that retired keys do not block a change of another key.
func (w *workload) alterOldTopic(t *testing.T) {
	limit := []kadm.AlterConfig{{Name: "max.message.bytes", Value: kadm.StringPtr("500000")}}
	rs, err := w.admin.AlterTopicConfigs(t.Context(), limit, "steps")
	check(t, err)
	if rs[0].Err != nil {
		t.Errorf("altering a topic: %v: %s", rs[0].Err, rs[0].ErrMessage)
	}
}

func (w *workload) checkRetiredKeys(t *testing.T) {
	want := retiredConfigs()
	delete(want, "message.format.version") // Kafka describes it in another spelling
	check(t, w.compareTopic(t.Context(), "load", want))
}

// finish stops the producer and reads everything: each acknowledged record once, in order.
func (w *workload) finish(t *testing.T) {
	w.load.Stop(t)
	w.load.Verify(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	check(t, w.compareTopic(ctx, "steps", map[string]*string{"max.message.bytes": kadm.StringPtr("500000")}))
	t.Logf("%d acknowledged records read back", w.load.NumAcked())
}
