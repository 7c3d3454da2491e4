package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/segmentio/kafka-go"
)

func openKafkaGoProducer() (func(command), error) {
	emitter := kafkaWriter()
	emitter.RequiredAcks = new(kafka.Writer).RequiredAcks
	byVerb := map[string]func(command){
		"send": openKafkaGoWriter(kafkaWriter()),
		"emit": openKafkaGoWriter(emitter),
	}
	return func(c command) { byVerb[c.verb](c) }, nil
}

// newKafkaGoTransport returns the default transport, but with its own metadata, as in a process of its own.
func newKafkaGoTransport() *kafka.Transport {
	return &kafka.Transport{Dial: kafka.DefaultTransport.(*kafka.Transport).Dial}
}

func openKafkaGoWriter(w *kafka.Writer) func(command) {
	w.Async, w.AllowAutoTopicCreation = true, true
	w.Balancer = kafka.BalancerFunc(func(m kafka.Message, _ ...int) int {
		return int(m.WriterData.(command).partition)
	})
	w.Completion = func(messages []kafka.Message, err error) {
		for _, m := range messages {
			m.WriterData.(command).report(err)
		}
	}
	return func(c command) {
		m := kafka.Message{Topic: c.topic, Key: []byte(c.key), Value: []byte(c.value), WriterData: c}
		if err := w.WriteMessages(context.Background(), m); err != nil {
			c.report(err)
		}
	}
}

func openKafkaGoConsumer(group string, topics []string, fromStart bool) func(context.Context) error {
	config := kafkaReaderConfig()
	config.GroupID, config.GroupTopics, config.StartOffset = group, topics, kafka.LastOffset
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

func openKafkaGoAdmin() (lookUp, error) {
	admin := &kafka.Client{Addr: kafka.TCP(servers...), Transport: newKafkaGoTransport()}
	return func(ctx context.Context, topic, group string) error {
		partitions, err := listKafkaGoPartitions(ctx, admin, topic)
		if err != nil {
			return fmt.Errorf("describe the topic: %w", err)
		}
		request := &kafka.OffsetFetchRequest{GroupID: group, Topics: map[string][]int{topic: partitions}}
		committed, err := admin.OffsetFetch(ctx, request)
		if err == nil {
			err = committed.Error
		}
		if err != nil {
			return fmt.Errorf("read the group's offsets: %w", err)
		}
		if err := readKafkaGoEnds(ctx, admin, topic, partitions); err != nil {
			return fmt.Errorf("read the end offsets: %w", err)
		}
		return nil
	}, nil
}

func listKafkaGoPartitions(ctx context.Context, admin *kafka.Client, topic string) (partitions []int, err error) {
	metadata, err := admin.Metadata(ctx, &kafka.MetadataRequest{Topics: []string{topic}})
	if err != nil {
		return nil, err
	}
	for _, p := range metadata.Topics[0].Partitions {
		partitions = append(partitions, p.ID)
	}
	return partitions, metadata.Topics[0].Error
}

func readKafkaGoEnds(ctx context.Context, admin *kafka.Client, topic string, partitions []int) error {
	wanted := map[string][]kafka.OffsetRequest{}
	for _, partition := range partitions {
		wanted[topic] = append(wanted[topic], kafka.LastOffsetOf(partition))
	}
	ends, err := admin.ListOffsets(ctx, &kafka.ListOffsetsRequest{Topics: wanted})
	if err != nil {
		return err
	}
	for _, end := range ends.Topics[topic] {
		err = errors.Join(err, end.Error)
	}
	return err
}
