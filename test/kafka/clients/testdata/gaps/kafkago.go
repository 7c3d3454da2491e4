package main

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/segmentio/kafka-go"
)

func openKafkaGoProducer() (func(command), error) {
	byVerb := map[string]func(command){
		"send": openKafkaGoWriter(kafka.RequireAll),
		"emit": openKafkaGoWriter(new(kafka.Writer).RequiredAcks),
	}
	return func(c command) { byVerb[c.verb](c) }, nil
}

func openKafkaGoWriter(acks kafka.RequiredAcks) func(command) {
	choosePartition := func(m kafka.Message, _ ...int) int { return int(m.WriterData.(command).partition) }
	w := &kafka.Writer{
		Addr: kafka.TCP(servers...), Async: true, AllowAutoTopicCreation: true,
		RequiredAcks: acks,
		Balancer:     kafka.BalancerFunc(choosePartition),
		// The default transport, but with its own metadata, as in a process of its own.
		Transport: &kafka.Transport{Dial: kafka.DefaultTransport.(*kafka.Transport).Dial},
		Completion: func(messages []kafka.Message, err error) {
			for _, m := range messages {
				m.WriterData.(command).report(err)
			}
		},
	}
	return func(c command) {
		m := kafka.Message{Topic: c.topic, Key: []byte(c.key), Value: []byte(c.value), WriterData: c}
		if err := w.WriteMessages(context.Background(), m); err != nil {
			c.report(err)
		}
	}
}

func openKafkaGoConsumer(group string, topics []string, fromStart bool) func(context.Context) error {
	config := kafka.ReaderConfig{Brokers: servers, GroupID: group, GroupTopics: topics, StartOffset: kafka.LastOffset}
	if fromStart {
		config.StartOffset = kafka.FirstOffset
		config.CommitInterval = time.Second // a commit for each record would slow it down
	}
	r := kafka.NewReader(config)
	return func(ctx context.Context) error {
		m, err := r.FetchMessage(ctx) // ReadMessage would drop the record if its commit failed
		if err != nil {
			return err
		}
		isMarker := bytes.HasPrefix(m.Key, []byte{0, 0}) // kafka-go delivers the markers of transactions too
		if !isMarker {
			say(group, "read", m.Partition, string(m.Value), m.Offset)
		}
		deadline := time.Now().Add(20 * time.Second)
		err = r.CommitMessages(ctx, m)
		for err != nil && retryLonger && time.Now().Before(deadline) {
			err = r.CommitMessages(ctx, m) // it backs off by itself
		}
		if err != nil {
			return fmt.Errorf("committing message: %w", err)
		}
		return nil
	}
}
