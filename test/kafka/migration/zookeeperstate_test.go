package migration

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// facts are what clients see of a cluster, by subject.
type facts map[string]string

func (f facts) set(subject string, values ...any) {
	f[subject] = strings.TrimSpace(fmt.Sprintln(values...))
}

// guardedTopics are written to by the checks of access, so their records are not compared.
func guardedTopics() []string { return []string{"shared", "secret", "team-a"} }

func comparedTopics() []string {
	return []string{"format-v0", "format-v1", "orders", "compacted", "transactions", "open"}
}

// awaitOriginal returns the facts of the old cluster, once they show everything that the load has set up.
func (l *oldLoad) awaitOriginal(t *testing.T) (got facts) {
	want := facts{
		"offsets of orders-1": "4 10 10", "offsets of transactions-0": "0 12 12", "offsets of open-0": "0 2 5",
		"committed values of transactions-0": "committed0 committed1 committed2 committed0 committed1 committed2",
		"compacted":                          "true", "group billing orders-0": "7 a note", "config orders retention.ms": "123456789",
		"access of alice":            "read shared, write shared, read secret, group billing",
		"access of bob":              "read shared, read team-a",
		"access of a wrong password": "no login",
	}
	if l.isRecent() {
		want["access of alice"] = "read shared, write shared, read secret, read team-a, write team-a, group billing"
		want["access of a token"], want["config orders retention.bytes"] = want["access of alice"], "987654321"
		maps.Copy(want, l.quotas())
	}
	l.awaitInSync(t)
	l.administer(t, "the old cluster", func(ctx context.Context, admin *kadm.Client) (err error) {
		got, err = l.observe(ctx, t, admin, l.isRecent())
		for subject, value := range want {
			if err == nil && got[subject] != value {
				err = fmt.Errorf("%s: %q, want %q", subject, got[subject], value)
			}
		}
		return err
	})
	return got
}

// quotas returns the quotas that the load sets. Kafka 1.0 has no request that describes them.
func (l *oldLoad) quotas() facts {
	f := facts{
		"quota user=alice producer_byte_rate":                       "1e+06",
		"quota client-id=app/1,user=" + bob + " request_percentage": "150.5",
		"quota client-id=<default> consumer_byte_rate":              "2e+07",
	}
	if l.isRecent() {
		f["quota ip=192.0.2.1 connection_creation_rate"] = "50"
	}
	return f
}

func (l *oldLoad) awaitSame(t *testing.T, before facts) {
	want := maps.Clone(before)
	maps.Copy(want, l.quotas())
	l.awaitInSync(t)
	l.administer(t, "the converted cluster", func(ctx context.Context, admin *kadm.Client) error {
		got, err := l.observe(ctx, t, admin, true)
		if diff := cmp.Diff(want, got); err == nil && diff != "" {
			err = fmt.Errorf("-before +after:\n%s", diff)
		}
		return err
	})
	t.Logf("%d facts are the same", len(want))
}

func (l *oldLoad) observe(ctx context.Context, t *testing.T, admin *kadm.Client, withQuotas bool) (facts, error) {
	f := facts{}
	m, err := admin.Metadata(ctx)
	if err = errors.Join(err, m.Topics.Error()); err != nil {
		return nil, err
	}
	f.set("cluster id", m.Cluster)
	for name, topic := range m.Topics {
		if l.isRecent() {
			f.set("id of "+name, topic.ID)
		}
		for _, p := range topic.Partitions {
			f.set(fmt.Sprint("replicas of ", name, "-", p.Partition), p.Replicas)
		}
	}
	err = errors.Join(l.observeRecords(ctx, t, admin, f), l.observeSettings(ctx, admin, f), l.observeAccess(ctx, t, m.Topics, f))
	if withQuotas {
		err = errors.Join(err, observeQuotas(ctx, admin, f))
	}
	return f, err
}

func (l *oldLoad) observeRecords(ctx context.Context, t *testing.T, admin *kadm.Client, f facts) error {
	starts, startsErr := admin.ListStartOffsets(ctx, comparedTopics()...)
	stable, stableErr := admin.ListCommittedOffsets(ctx, comparedTopics()...)
	ends, endsErr := admin.ListEndOffsets(ctx, comparedTopics()...)
	if err := errors.Join(startsErr, stableErr, endsErr, starts.Error(), stable.Error(), ends.Error()); err != nil {
		return err
	}
	ends.Each(func(end kadm.ListedOffset) {
		start := starts[end.Topic][end.Partition].Offset
		if end.Topic == "compacted" { // each replica compacts at its own pace
			start = 0
		}
		f.set(fmt.Sprint("offsets of ", end.Topic, "-", end.Partition), start, stable[end.Topic][end.Partition].Offset, end.Offset)
	})
	all, allErr := l.readTopics(ctx, t, admin, false, comparedTopics()...)
	committed, committedErr := l.readTopics(ctx, t, admin, true, "transactions", "open")
	if n := len(all["compacted-0"]); n >= 5 {
		f.set("compacted", n < 60)
		all["compacted-0"] = all["compacted-0"][n-5:] // the last value of each key
	}
	for partition, records := range all {
		for _, r := range records {
			f.set(fmt.Sprint("record ", partition, "@", r.Offset), fmt.Sprintf("%q=%q", r.Key, r.Value), r.Timestamp.UnixMilli(), r.ProducerID, r.ProducerEpoch)
		}
	}
	for partition, records := range committed {
		f.set("committed values of "+partition, valuesOf(records))
	}
	return errors.Join(allErr, committedErr)
}

func valuesOf(records []*kgo.Record) string {
	var values []string
	for _, r := range records {
		if !r.Attrs.IsControl() {
			values = append(values, string(r.Value))
		}
	}
	return strings.Join(values, " ")
}

// readTopics returns the records and transaction markers of each partition.
func (l *oldLoad) readTopics(ctx context.Context, t *testing.T, admin *kadm.Client, committed bool, topics ...string) (map[string][]*kgo.Record, error) {
	list, level := admin.ListEndOffsets, kgo.ReadUncommitted()
	if committed {
		list, level = admin.ListCommittedOffsets, kgo.ReadCommitted()
	}
	ends, err := list(ctx, topics...)
	if err = errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	client := l.connect(t, asAdmin(), kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	defer client.Close()
	records, unread := map[string][]*kgo.Record{}, map[string]int64{}
	ends.Each(func(end kadm.ListedOffset) { unread[fmt.Sprint(end.Topic, "-", end.Partition)] = end.Offset })
	maps.DeleteFunc(unread, func(_ string, end int64) bool { return end == 0 })
	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading up to %v: %w", unread, err)
		}
		for _, r := range fetches.Records() {
			partition := fmt.Sprint(r.Topic, "-", r.Partition)
			if records[partition] = append(records[partition], r); r.Offset+1 >= unread[partition] {
				delete(unread, partition)
			}
		}
	}
	return records, nil
}

func (l *oldLoad) observeSettings(ctx context.Context, admin *kadm.Client, f facts) error {
	keys := []string{"retention.ms", "retention.bytes", "cleanup.policy", "min.insync.replicas", "min.cleanable.dirty.ratio", "unclean.leader.election.enable"}
	configs, configsErr := admin.DescribeTopicConfigs(ctx, append(comparedTopics(), "__consumer_offsets", "__transaction_state")...)
	for _, topic := range configs {
		configsErr = errors.Join(configsErr, topic.Err)
		for _, c := range topic.Configs {
			if slices.Contains(keys, c.Key) || topic.Name == "orders" && c.Key == "max.message.bytes" {
				f.set("config "+topic.Name+" "+c.Key, c.MaybeValue())
			}
		}
	}
	offsets, offsetsErr := admin.FetchOffsets(ctx, "billing")
	offsets.Each(func(o kadm.OffsetResponse) {
		f.set(fmt.Sprint("group billing ", o.Topic, "-", o.Partition), o.At, o.Metadata)
	})
	acls, aclsErr := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).
		Allow().AllowHosts().Deny().DenyHosts().Operations(kadm.OpAny))
	for _, result := range acls {
		aclsErr = errors.Join(aclsErr, result.Err)
		for _, a := range result.Described {
			f.set(fmt.Sprintf("ACL %+v", a), true)
		}
	}
	var tokensErr error
	if l.isRecent() {
		var tokens kadm.DelegationTokens
		tokens, tokensErr = admin.DescribeDelegationTokens(ctx)
		for _, token := range tokens {
			f.set("token "+token.TokenID, token.Owner, token.TokenRequesterPrincipal, token.Renewers, token.IssueTimestamp, token.ExpiryTimestamp, token.MaxTimestamp, token.HMAC)
		}
	}
	return errors.Join(configsErr, offsetsErr, aclsErr, tokensErr)
}

func observeQuotas(ctx context.Context, admin *kadm.Client, f facts) error {
	quotas, err := admin.DescribeClientQuotas(ctx, false, nil)
	for _, q := range quotas {
		var parts []string
		for _, part := range q.Entity {
			parts = append(parts, part.String())
		}
		slices.Sort(parts)
		for _, v := range q.Values {
			f.set("quota "+strings.Join(parts, ",")+" "+v.Key, v.Value)
		}
	}
	return err
}

func (l *oldLoad) observeAccess(ctx context.Context, t *testing.T, topics kadm.TopicDetails, f facts) error {
	logins := map[string]kgo.Opt{
		"alice": asAlice("alice-secret"), "a wrong password": asAlice("bob-secret"),
		"bob": kgo.SASL(scram.Auth{User: bob, Pass: "bob-secret"}.AsSha512Mechanism()),
	}
	if l.isRecent() {
		logins["a token"] = kgo.SASL(scram.Auth{User: l.token.TokenID, Pass: base64.StdEncoding.EncodeToString(l.token.HMAC), IsToken: true}.AsSha256Mechanism())
	}
	for user, login := range logins {
		client := l.connect(t, login, kgo.DisableIdempotentWrite())
		allowed, err := tryAccess(ctx, client, topics)
		client.Close()
		if errors.Is(err, kerr.SaslAuthenticationFailed) {
			allowed = []string{"no login"}
		} else if err != nil {
			return fmt.Errorf("%s: %w", user, err)
		}
		f.set("access of "+user, strings.Join(allowed, ", "))
	}
	return nil
}

// tryAccess returns what a client may do. A failure other than a denial is an error.
func tryAccess(ctx context.Context, client *kgo.Client, topics kadm.TopicDetails) (allowed []string, err error) {
	if err := client.Ping(ctx); err != nil {
		return nil, err
	}
	note := func(action string, result error) {
		if result == nil {
			allowed = append(allowed, action)
		} else if !errors.Is(result, kerr.TopicAuthorizationFailed) && !errors.Is(result, kerr.GroupAuthorizationFailed) {
			err = errors.Join(err, fmt.Errorf("%s: %w", action, result))
		}
	}
	for _, name := range guardedTopics() {
		partition := kmsg.NewFetchRequestTopicPartition()
		fetch := kmsg.NewPtrFetchRequest()
		fetch.Topics = []kmsg.FetchRequestTopic{{Topic: name, TopicID: topics[name].ID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		res, failure := fetch.RequestWith(ctx, client.Broker(int(topics[name].Partitions[0].Leader)))
		if failure == nil {
			failure = kerr.ErrorForCode(res.ErrorCode)
		}
		if failure == nil {
			failure = kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
		}
		note("read "+name, failure)
		note("write "+name, client.ProduceSync(ctx, &kgo.Record{Topic: name}).FirstErr())
	}
	_, failure := kadm.NewClient(client).FetchOffsets(ctx, "billing")
	note("group billing", failure)
	return allowed, err
}
