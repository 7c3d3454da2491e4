// Command gaps is a gauge for Sarama and kafka-go. test/harness/gauge describes its arguments, input and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
)

type gauge struct {
	servers     []string
	topic, name string
	retryLonger bool // than the libraries do by default
}

func main() {
	g := gauge{strings.Split(os.Args[3], ","), os.Args[4], os.Args[5], slices.Contains(os.Args[6:], "retry=longer")}
	map[string]func(){
		"Sarama producer":   g.produceWithSarama,
		"Sarama consumer":   g.consumeWithSarama,
		"kafka-go producer": g.produceWithKafkaGo,
		"kafka-go consumer": g.consumeWithKafkaGo,
	}[os.Args[1]+" "+os.Args[2]]()
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func sendInput(send func(partition int, value string)) {
	fmt.Println("ready")
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		partition, value, _ := strings.Cut(in.Text(), " ")
		send(must(strconv.Atoi(partition)), value)
	}
}

func report(partition int, value string, err error) {
	if err != nil {
		fmt.Println("failed", partition, value, err)
	} else {
		fmt.Println("acked", partition, value)
	}
}

func consumeForever(consume func(context.Context) error) {
	fmt.Println("ready")
	for {
		if err := consume(context.Background()); err != nil {
			fmt.Println("error", err)
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func (g gauge) produceWithSarama() {
	config := sarama.NewConfig()
	config.Producer.Return.Successes, config.Producer.Partitioner = true, sarama.NewManualPartitioner
	if g.retryLonger {
		config.Producer.Retry.Max = 20
	}
	producer := must(sarama.NewAsyncProducer(g.servers, config))
	go func() {
		for {
			select {
			case m := <-producer.Successes():
				report(int(m.Partition), fmt.Sprint(m.Value), nil)
			case e := <-producer.Errors():
				report(int(e.Msg.Partition), fmt.Sprint(e.Msg.Value), e.Err)
			}
		}
	}()
	sendInput(func(partition int, value string) {
		producer.Input() <- &sarama.ProducerMessage{
			Topic: g.topic, Partition: int32(partition), Key: sarama.StringEncoder(g.name), Value: sarama.StringEncoder(value),
		}
	})
}

func (g gauge) consumeWithSarama() {
	group := must(sarama.NewConsumerGroup(g.servers, g.name, sarama.NewConfig()))
	consumeForever(func(ctx context.Context) error { return group.Consume(ctx, []string{g.topic}, g) })
}

func (gauge) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (gauge) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (gauge) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		fmt.Println("read", m.Partition, string(m.Value), m.Offset)
		session.MarkMessage(m, "")
	}
	return nil
}

func (g gauge) produceWithKafkaGo() {
	w := &kafka.Writer{
		Addr: kafka.TCP(g.servers...), Topic: g.topic, Async: true, AllowAutoTopicCreation: true,
		RequiredAcks: kafka.RequireAll, // by default there is no acknowledgement to measure
		Balancer:     kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return m.WriterData.(int) }),
		Completion: func(messages []kafka.Message, err error) {
			for _, m := range messages {
				report(m.WriterData.(int), string(m.Value), err)
			}
		},
	}
	sendInput(func(partition int, value string) {
		m := kafka.Message{Key: []byte(g.name), Value: []byte(value), WriterData: partition}
		if err := w.WriteMessages(context.Background(), m); err != nil {
			report(partition, value, err)
		}
	})
}

func (g gauge) consumeWithKafkaGo() {
	r := kafka.NewReader(kafka.ReaderConfig{Brokers: g.servers, GroupID: g.name, Topic: g.topic, StartOffset: kafka.LastOffset})
	consumeForever(func(ctx context.Context) error {
		m, err := r.FetchMessage(ctx) // ReadMessage would drop the record if its commit failed
		if err != nil {
			return err
		}
		fmt.Println("read", m.Partition, string(m.Value), m.Offset)
		deadline := time.Now().Add(20 * time.Second)
		err = r.CommitMessages(ctx, m)
		for err != nil && g.retryLonger && time.Now().Before(deadline) {
			err = r.CommitMessages(ctx, m) // it backs off by itself
		}
		if err != nil {
			return fmt.Errorf("committing message: %w", err)
		}
		return nil
	})
}
