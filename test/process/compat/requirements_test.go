package compat

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// requiringTopics have the same schema, and check it in different ways.
var requiringTopics = map[string]string{
	"by-id":    "weir.schema.validation.level=id",
	"in-full":  "weir.schema.validation.level=full",
	"on-trial": "weir.schema.validation.mode=trial",
}

// writeRequirements leaves topics that require their schema, each with a valid record.
func (r release) writeRequirements(t *testing.T, binary string) {
	c := fixture{release: r, layout: requiring}.newCluster(t, binary)
	s := c.startWithRegistry(t)
	for topic, setting := range requiringTopics {
		s.createTopic(topic, 1, nil)
		s.runTool("schema register --type avro", topic+"-value", writeSchemaFile(t, firstOrder))
		s.runTool("topic set --yes", topic, "confluent.value.schema.validation=true", setting)
		s.runTool("produce --encode", topic, `{"item":"tea"}`)
	}
	c.stop(t)
	c.save(t)
}

// enforceRequirements returns what each topic does with a valid record, one that is cut short, and one without an id.
func (r release) enforceRequirements(t *testing.T, binary string) facts {
	s := fixture{release: r, layout: requiring}.restore(t, binary).startWithRegistry(t)
	f := s.topicState()
	for topic := range requiringTopics {
		valid := s.read(topic, 0, readCommitted)[0].Value
		values := map[string][]byte{"valid": valid, "short": valid[:len(valid)-1], "plain": []byte("tea")}
		for name, value := range values {
			err := s.newClient().ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr()
			f.addf("%s: the %s record is stored: %t", topic, name, err == nil)
		}
	}
	return f
}
