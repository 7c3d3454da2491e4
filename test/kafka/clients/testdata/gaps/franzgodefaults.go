package main

import (
	"github.com/twmb/franz-go/pkg/kgo"
	_ "github.com/twmb/franz-go/pkg/sr" // keeps the module in go.mod for the file that replaces this one
)

// kafkaOptions returns the library's defaults. A test can replace this file with the output of weir user settings.
func kafkaOptions(more ...kgo.Opt) []kgo.Opt { return append(more, kgo.SeedBrokers(servers...)) }
