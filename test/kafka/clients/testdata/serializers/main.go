// Serializers runs the jobs of serializers_test.go against the registry at the URL in its argument.
package main

import (
	"cmp"
	"encoding/json"
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type job struct {
	Format, Topic, Schema, ImportName, Import string
	Descriptors, Payload                      []byte
	Value                                     json.RawMessage
	Message                                   string
	UseLatest                                 bool
}

type result struct {
	Value   any
	Payload []byte
	Error   string
}

// person is the type from which schemas are derived.
type person struct {
	Name string `json:"name" avro:"name"`
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func (j job) newOrder() *dynamicpb.Message {
	var set descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(j.Descriptors, &set))
	files := must(protodesc.NewFiles(&set))
	name := protoreflect.FullName(cmp.Or(j.Message, "shop.Order"))
	return dynamicpb.NewMessage(must(files.FindDescriptorByName(name)).(protoreflect.MessageDescriptor))
}

func (j job) register(client schemaregistry.Client) error {
	if _, err := client.Register(j.ImportName, schemaregistry.SchemaInfo{SchemaType: j.Format, Schema: j.Import}, false); err != nil {
		return err
	}
	references := []schemaregistry.Reference{{Name: j.ImportName, Subject: j.ImportName, Version: 1}}
	_, err := client.Register(j.Topic+"-value", schemaregistry.SchemaInfo{SchemaType: j.Format, Schema: j.Schema, References: references}, false)
	return err
}

func (j job) serialize(client schemaregistry.Client) ([]byte, error) {
	if j.Format == "PROTOBUF" {
		order := j.newOrder()
		check(protojson.Unmarshal(j.Value, order))
		config := protobuf.NewSerializerConfig()
		config.AutoRegisterSchemas, config.UseLatestVersion = !j.UseLatest, j.UseLatest
		return must(protobuf.NewSerializer(client, serde.ValueSerde, config)).Serialize(j.Topic, order)
	}
	var value any = &person{}
	config := *serde.NewSerializerConfig()
	if j.Schema != "" {
		if err := j.register(client); err != nil {
			return nil, err
		}
		value, config.AutoRegisterSchemas, config.UseLatestVersion = &map[string]any{}, false, true
	}
	check(json.Unmarshal(j.Value, value))
	if j.Format == "AVRO" {
		return must(avrov2.NewSerializer(client, serde.ValueSerde, &avrov2.SerializerConfig{SerializerConfig: config})).Serialize(j.Topic, value)
	}
	validating := &jsonschema.SerializerConfig{SerializerConfig: config, EnableValidation: true}
	return must(jsonschema.NewSerializer(client, serde.ValueSerde, validating)).Serialize(j.Topic, value)
}

func (j job) deserialize(client schemaregistry.Client) (value map[string]any, err error) {
	switch j.Format {
	case "AVRO":
		err = must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig())).DeserializeInto(j.Topic, j.Payload, &value)
	case "JSON":
		config := jsonschema.NewDeserializerConfig()
		config.EnableValidation = true
		err = must(jsonschema.NewDeserializer(client, serde.ValueSerde, config)).DeserializeInto(j.Topic, j.Payload, &value)
	case "PROTOBUF":
		deserializer := must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		check(deserializer.ProtoRegistry.RegisterMessage(j.newOrder().Type()))
		var order any
		if order, err = deserializer.Deserialize(j.Topic, j.Payload); err == nil {
			err = json.Unmarshal(must(protojson.Marshal(order.(proto.Message))), &value)
		}
	}
	return value, err
}

func main() {
	var jobs []job
	check(json.NewDecoder(os.Stdin).Decode(&jobs))
	results := make([]result, len(jobs))
	for i, j := range jobs {
		client := must(schemaregistry.NewClient(schemaregistry.NewConfig(os.Args[1])))
		var err error
		if j.Payload != nil {
			results[i].Value, err = j.deserialize(client)
		} else {
			results[i].Payload, err = j.serialize(client)
		}
		if err != nil {
			results[i].Error = err.Error()
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}
