package main

import "github.com/IBM/sarama"

var kafkaBrokers = servers

// kafkaConfig returns the library's defaults. A test can replace this file with the output of weir user settings.
func kafkaConfig() *sarama.Config { return sarama.NewConfig() }
