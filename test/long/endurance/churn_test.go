package endurance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	churnPrefix = "temp-"
	// churnShareGroup keeps its name, because share groups never expire.
	churnShareGroup = churnPrefix + "share"
)

func isChurn(topic string) bool { return strings.HasPrefix(topic, churnPrefix) }

// churn uses each topic, transactional id and group only once, so that a broker leaks if it keeps anything of them.
type churn struct {
	site  *site
	turns atomic.Int64
}

func (c *churn) configureShareGroup(ctx context.Context) error {
	res, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: churnShareGroup,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}}).RequestWith(ctx, c.site.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.Resources[0].ErrorCode)
}

// takeTurn creates a topic, commits a record, reads it in a group, and deletes the topic. Each attempt has a new client.
func (c *churn) takeTurn(ctx context.Context) error {
	turn := c.turns.Load()
	name := fmt.Sprint(churnPrefix, turn)
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	reader := [][]kgo.Opt{
		memberOptions(name, name),
		append(memberOptions(name, name), kgo.ServerSideBalancer()),
		{kgo.ShareGroup(churnShareGroup), kgo.ConsumeTopics(name), kgo.FetchMaxWait(tick)},
	}[turn%3]
	for _, step := range []struct {
		what string
		do   func(context.Context, *kgo.Client, string) error
		opts []kgo.Opt
	}{
		{"create", createBriefly, nil},
		{"write", commitRecord, []kgo.Opt{kgo.TransactionalID(name), kgo.TransactionTimeout(15 * time.Second)}},
		{"read", readRecord, append(reader, kgo.FetchIsolationLevel(kgo.ReadCommitted()))},
		{"delete", deleteChurnTopics, nil},
	} {
		err := retry(ctx, func(ctx context.Context) error {
			return c.site.withClient(func(client *kgo.Client) error { return step.do(ctx, client, name) }, step.opts...)
		})
		if err != nil {
			return fmt.Errorf("%s %s: %w", step.what, name, err)
		}
	}
	c.turns.Add(1)
	return nil
}

func createBriefly(ctx context.Context, client *kgo.Client, name string) error {
	if _, err := kadm.NewClient(client).CreateTopic(ctx, 2, 3, nil, name); !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	return nil
}

func commitRecord(ctx context.Context, client *kgo.Client, name string) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: name, Value: []byte(name)}).FirstErr(); err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

func readRecord(ctx context.Context, client *kgo.Client, name string) (last error) {
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		if slices.ContainsFunc(fetches.Records(), func(r *kgo.Record) bool { return string(r.Value) == name }) {
			return nil
		}
		if last == nil {
			last = fetches.Err()
		}
	}
	return errors.Join(ctx.Err(), last)
}

// deleteChurnTopics also deletes earlier topics, which a request that a fault has delayed can create again.
func deleteChurnTopics(ctx context.Context, client *kgo.Client, name string) error {
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	earlier := slices.DeleteFunc(topics.Names(), func(topic string) bool { return !isChurn(topic) || topic == name })
	deleted, err := admin.DeleteTopics(ctx, append(earlier, name)...)
	for _, d := range deleted {
		if !errors.Is(d.Err, kerr.UnknownTopicOrPartition) {
			err = errors.Join(err, d.Err)
		}
	}
	return err
}
