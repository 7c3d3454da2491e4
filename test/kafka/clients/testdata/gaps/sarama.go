package main

import (
	"context"
	"fmt"

	"github.com/IBM/sarama"
)

func newSaramaConfig() *sarama.Config {
	config := kafkaConfig()
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	if retryLonger {
		config.Producer.Retry.Max = 20
	}
	return config
}

func newSaramaMessage(c command) *sarama.ProducerMessage {
	return &sarama.ProducerMessage{
		Topic: c.topic, Partition: c.partition, Metadata: c,
		Key: sarama.StringEncoder(c.key), Value: sarama.StringEncoder(c.value),
	}
}

func openSaramaProducer() (func(command), error) {
	producer, err := sarama.NewAsyncProducer(kafkaBrokers, newSaramaConfig())
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			select {
			case m := <-producer.Successes():
				m.Metadata.(command).report(nil)
			case e := <-producer.Errors():
				e.Msg.Metadata.(command).report(e.Err)
			}
		}
	}()
	return func(c command) { producer.Input() <- newSaramaMessage(c) }, nil
}

func openSaramaTransactions(id string) (func(command) error, error) {
	config := newSaramaConfig()
	config.Producer.Transaction.ID = id // Sarama refuses it without the next three settings
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Net.MaxOpenRequests = 1
	producer, err := sarama.NewSyncProducer(kafkaBrokers, config)
	if err != nil {
		return nil, err
	}
	return func(c command) error {
		if err := producer.BeginTxn(); err != nil {
			return err
		}
		if _, _, err := producer.SendMessage(newSaramaMessage(c)); err != nil {
			return err
		}
		if c.verb == "abort" {
			return producer.AbortTxn()
		}
		return producer.CommitTxn()
	}, nil
}

func openSaramaConsumer(group string, topics []string, fromStart bool) func(context.Context) error {
	config := kafkaConfig()
	if fromStart {
		config.Consumer.Offsets.Initial = sarama.OffsetOldest
	}
	consumer := must(sarama.NewConsumerGroup(kafkaBrokers, group, config))
	return func(ctx context.Context) error { return consumer.Consume(ctx, topics, saramaHandler{group}) }
}

type saramaHandler struct{ group string }

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		say(h.group, "read", m.Partition, string(m.Value), m.Offset)
		session.MarkMessage(m, "")
	}
	return nil
}

func openSaramaAdmin() (lookUp, error) {
	client, err := sarama.NewClient(kafkaBrokers, kafkaConfig())
	if err != nil {
		return nil, err
	}
	admin, err := sarama.NewClusterAdminFromClient(client)
	if err != nil {
		return nil, err
	}
	return func(_ context.Context, topic, group string) error {
		partitions, err := client.Partitions(topic)
		if err != nil {
			return fmt.Errorf("list the partitions: %w", err)
		}
		if _, err := admin.ListConsumerGroupOffsets(group, map[string][]int32{topic: partitions}); err != nil {
			return fmt.Errorf("read the group's offsets: %w", err)
		}
		// DescribeTopics would ask the broker that is named as the controller, which Apache Kafka picks at random.
		if err := client.RefreshMetadata(topic); err != nil {
			return fmt.Errorf("describe the topic: %w", err)
		}
		for _, partition := range partitions {
			if _, err := client.GetOffset(topic, partition, sarama.OffsetNewest); err != nil {
				return fmt.Errorf("read the end offsets: %w", err)
			}
		}
		return nil
	}, nil
}
