package main

import (
	"github.com/segmentio/kafka-go"
	_ "github.com/segmentio/kafka-go/sasl/scram" // keeps its modules in go.mod for the file that replaces this one
)

// kafkaWriter returns the library's defaults, except that it awaits acknowledgements.
// A test can replace this file with the output of weir user settings.
func kafkaWriter() *kafka.Writer {
	return &kafka.Writer{Addr: kafka.TCP(servers...), RequiredAcks: kafka.RequireAll, Transport: newKafkaGoTransport()}
}

func kafkaReaderConfig() kafka.ReaderConfig { return kafka.ReaderConfig{Brokers: servers} }
