// Package e2elatency is the command kafka-e2e-latency: how long a record takes from a producer to a consumer.
//
//	roundtrip.go  one record after the other
package e2elatency

import (
	"context"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:         "Measures how long a record takes from a producer to a consumer, one after the other.",
		AlwaysChanges: true,
		Options: []cli.Option{
			{Name: "bootstrap-server", Arg: "host:port,…", Help: "(required) brokers to connect to"},
			{Name: "topic", Arg: "topic", Help: "(required) the topic; it is created if it is not there"},
			{Name: "num-records", Arg: "n", Help: "(required) how many records to send"},
			{Name: "producer-acks", Arg: "acks", Help: "(required) 1 or all"},
			{Name: "record-size", Arg: "bytes", Help: "(required) length of the values"},
			{Name: "record-key-size", Arg: "bytes", Optional: true, Help: "length of the keys; without it there are none"},
			{Name: "num-headers", Arg: "n", Optional: true, Help: "headers of each record (0)"},
			{Name: "record-header-key-size", Arg: "bytes", Optional: true, Help: "length of their names (0)"},
			{Name: "record-header-size", Arg: "bytes", Optional: true, Help: "length of their values, -1 for null (0)"},
			{Name: "command-config", Arg: "file", Optional: true, Help: "a file with settings of the clients"},
		},
		Examples: []string{"--bootstrap-server 127.0.0.1:9092 --topic latency --num-records 10000 --producer-acks all --record-size 100"},
	}
}

// Command is kafka-e2e-latency.
func Command() cli.Command {
	return cli.Command{Name: "e2e-latency", About: "Measure how long a record takes from producer to consumer", Syntax: syntax(), Run: run}
}

// positions are the flags that the line of older versions has by their places.
var positions = []string{"bootstrap-server", "topic", "num-records", "producer-acks", "record-size", "command-config"}

func run(ctx context.Context, e *cli.Env, args []string) error {
	if len(args) > 0 && !strings.HasPrefix(args[0], "--") {
		if len(args) != len(positions)-1 && len(args) != len(positions) {
			return cli.Failf("Invalid number of arguments. Expected 5 or 6 positional arguments, but got %d. Usage: bootstrap-server topic num-records producer-acks record-size [optional] command-config", len(args))
		}
		e.KafkaOnly().Println("WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named arguments instead: --bootstrap-server, --topic, --num-records, --producer-acks, --record-size, --command-config")
		var named []string
		for i, a := range args {
			named = append(named, "--"+positions[i]+"="+a)
		}
		args = named
	}
	g, err := syntax().Parse(e, args)
	if err != nil {
		return err
	}
	r, err := read(g)
	if err != nil {
		return err
	}
	props, err := client.Load(g.Value("command-config"), nil)
	if err != nil {
		return err
	}
	return r.run(ctx, e, g.Value("bootstrap-server"), props)
}

// read checks the flags.
func read(g *cli.Given) (*roundTrips, error) {
	if err := g.Need(positions[:len(positions)-1]...); err != nil {
		return nil, err
	}
	r := &roundTrips{topic: g.Value("topic"), acks: g.Value("producer-acks")}
	for _, n := range []struct {
		name  string
		into  *int
		least int
		must  string
	}{
		{"num-records", &r.records, 1, "a positive integer."},
		{"record-size", &r.shape.Value, 0, "a non-negative integer."},
		{"record-key-size", &r.shape.Key, 0, "a non-negative integer."},
		{"num-headers", &r.shape.Headers, 0, "a non-negative integer."},
		{"record-header-key-size", &r.shape.HeaderKey, 0, "a non-negative integer."},
		{"record-header-size", &r.shape.HeaderValue, -1, "a non-negative integer or -1 for null header value."},
	} {
		var err error
		if *n.into, err = g.Int(n.name, 0); err != nil {
			return nil, err
		}
		if *n.into < n.least {
			return nil, cli.Failf("Value for --%s must be %s", n.name, n.must)
		}
	}
	if r.acks != "1" && r.acks != "all" {
		return nil, cli.Failf("Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or 'all'.")
	}
	return r, nil
}
