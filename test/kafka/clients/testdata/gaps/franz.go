package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func newFranzProducer(option kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(kafkaOptions(kgo.RecordPartitioner(kgo.ManualPartitioner()), option)...)
}

func newFranzRecord(c command) *kgo.Record {
	return &kgo.Record{Topic: c.topic, Partition: c.partition, Key: []byte(c.key), Value: []byte(c.value)}
}

func openFranzProducer() (func(command), error) {
	producer, err := newFranzProducer(kgo.AllowAutoTopicCreation())
	if err != nil {
		return nil, err
	}
	return func(c command) {
		producer.Produce(context.Background(), newFranzRecord(c), func(_ *kgo.Record, err error) { c.report(err) })
	}, nil
}

func openFranzTransactions(id string) (func(command) error, error) {
	producer, err := newFranzProducer(kgo.TransactionalID(id))
	if err != nil {
		return nil, err
	}
	return func(c command) error {
		if err := producer.BeginTransaction(); err != nil {
			return err
		}
		if err := producer.ProduceSync(context.Background(), newFranzRecord(c)).FirstErr(); err != nil {
			return err
		}
		return producer.EndTransaction(context.Background(), c.verb == "commit")
	}, nil
}

// openFranzConsumer always reads from the start, which is this library's default.
func openFranzConsumer(group string, topics []string, _ bool) func(context.Context) error {
	consumer := must(kgo.NewClient(kafkaOptions(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topics...))...))
	return func(ctx context.Context) error {
		fetches := consumer.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { say(group, "read", r.Partition, string(r.Value), r.Offset) })
		return fetches.Err()
	}
}

func openFranzAdmin() (lookUp, error) {
	admin, err := kadm.NewOptClient(kafkaOptions()...)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, topic, group string) error {
		topics, err := admin.ListTopics(ctx, topic)
		if err := errors.Join(err, topics.Error()); err != nil {
			return fmt.Errorf("describe the topic: %w", err)
		}
		committed, err := admin.FetchOffsets(ctx, group)
		if err := errors.Join(err, committed.Error()); err != nil {
			return fmt.Errorf("read the group's offsets: %w", err)
		}
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err := errors.Join(err, ends.Error()); err != nil {
			return fmt.Errorf("read the end offsets: %w", err)
		}
		return nil
	}, nil
}
