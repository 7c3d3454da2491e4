package monitoring

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// testQuotas checks the names and labels that Confluent's quota dashboard selects.
func (c *cluster) testQuotas(t *testing.T) {
	const id = "team-billing"
	_, err := c.admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(id)}},
		Ops: []kadm.AlterClientQuotaOp{
			{Key: "producer_byte_rate", Value: 1}, {Key: "consumer_byte_rate", Value: 1e9},
			{Key: "request_percentage", Value: 1000}, {Key: "controller_mutation_rate", Value: 1000},
		},
	}})
	check(t, err)
	attempt := 0
	c.until(t, "the client's series", c.Nodes, func(scraped) []error {
		attempt++
		topic := fmt.Sprint("limited-", attempt)
		// Each attempt needs new connections, because a throttled one is muted.
		client := c.Client(t, kgo.ClientID(id), kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer client.Close()
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 3, nil, topic)
		record := &kgo.Record{Topic: topic, Value: make([]byte, 2000)}
		check(t, err, client.ProduceSync(t.Context(), record).FirstErr())
		consumer := c.Client(t, kgo.ClientID(id), kgo.ConsumeTopics(topic))
		defer consumer.Close()
		check(t, consumer.PollFetches(t.Context()).Err())
		_, err = c.admin.DeleteTopic(t.Context(), topic)
		check(t, err)

		all := c.scrape(t, c.Nodes...)
		errs := []error{all.none("kafka_server_produce_byte_rate", "client_id", "kgo")}
		for _, name := range []string{
			"produce_byte_rate", "produce_throttle_time", "fetch_byte_rate", "request_request_time",
			"controllermutation_mutation_rate",
		} {
			errs = append(errs, all.positive("kafka_server_"+name, "user", "", "client_id", id))
		}
		return errs
	})
}
