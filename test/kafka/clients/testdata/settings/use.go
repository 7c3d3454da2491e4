// This program writes and reads a record with the settings.go beside it, and registers a schema.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

func main() {
	ctx, topic := context.Background(), os.Args[1]
	registry, err := sr.NewClient(registryOptions()...)
	check(err)
	_, err = registry.CreateSchema(ctx, topic+"-value", sr.Schema{Schema: `"string"`})
	check(err)
	options := kafkaOptions(kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic))
	client, err := kgo.NewClient(options...)
	check(err)
	check(client.ProduceSync(ctx, kgo.StringRecord("hello")).FirstErr())
	fetches := client.PollFetches(ctx)
	check(fetches.Err())
	fmt.Println(string(fetches.Records()[0].Value))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
