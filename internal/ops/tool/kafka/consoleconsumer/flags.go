package consoleconsumer

import (
	"slices"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/message"
)

// shared are the flags of both commands. columns are the most wanted print.* properties.
func shared(columns string) []cli.Option {
	return []cli.Option{
		{Name: "bootstrap-server", Arg: "host:port,…", Help: "(required) brokers to connect to"},
		{Name: "group", Arg: "group", Help: "the group to read as"},
		{Name: "max-messages", Arg: "n", Help: "end after so many records"},
		{Name: "timeout-ms", Arg: "ms", Help: "end when there is no record for so long"},
		{Name: "formatter-property", Arg: "key=value", Many: true, Help: "what is printed: " + columns + ", print.value (true); key.separator, line.separator, " +
			"headers.separator, null.literal; key.deserializer, value.deserializer, headers.deserializer"},
		{Name: "formatter-config", Arg: "file", Help: "a file with settings like those of --formatter-property"},
		{Name: "property", Arg: "key=value", Many: true, Help: "the old name of --formatter-property"},
		{Name: "formatter", Arg: "class", Help: "how records are shown; Apache Kafka's own classes are known, those for coordinators' topics included"},
		{Name: "key-deserializer", Arg: "class", Help: "what keys are, for example org.apache.kafka.common.serialization.LongDeserializer"},
		{Name: "value-deserializer", Arg: "class", Help: "how values are printed; it takes the classes of --key-deserializer"},
		{Name: "command-property", Arg: "key=value", Many: true, Help: "a setting of the consumer"},
		{Name: "command-config", Arg: "file", Help: "a file with settings of the consumer, for example for TLS and SASL"},
		{Name: "consumer-property", Arg: "key=value", Many: true, Help: "the old name of --command-property"},
		{Name: "enable-systest-events", Help: "say shutdown_complete at the end"},
	}
}

// settings are those of the consumer. oldConfig is what --command-config was called.
func settings(e *cli.Env, g *cli.Given, oldConfig string) (client.Properties, error) {
	for _, old := range [][2]string{{"property", "formatter-property"}, {"consumer-property", "command-property"}, {oldConfig, "command-config"}} {
		if g.Has(old[0]) && g.Has(old[1]) {
			return nil, cli.Failf("Options --%s and --%s cannot be specified together.", old[0], old[1])
		}
		if g.Has(old[0]) {
			e.KafkaOnly().Printf("Option --%s is deprecated and will be removed in a future version. Use --%s instead.\n", old[0], old[1])
		}
	}
	file := g.Value("command-config") + g.Value(oldConfig)
	fromFile, err := client.Load(file, nil)
	if err != nil {
		return nil, err
	}
	props, err := client.Load(file, g.Properties("command-property", "consumer-property"))
	if err != nil {
		return nil, err
	}
	var groups []string
	for _, id := range []string{fromFile["group.id"], props["group.id"], g.Value("group")} {
		if id != "" && !slices.Contains(groups, id) {
			groups = append(groups, id)
		}
	}
	if slices.Sort(groups); len(groups) > 1 {
		return nil, cli.Failf("The group ids provided in different places (directly using '--group', via '--consumer-property', or via '--%s') do not match. Detected group ids: '%s'",
			oldConfig, strings.Join(groups, "', '"))
	}
	if g.Has("group") {
		props["group.id"] = g.Value("group")
	}
	return props, nil
}

func formatter(e *cli.Env, g *cli.Given) (message.Formatter, error) {
	props, err := client.Load(g.Value("formatter-config"), g.Properties("formatter-property", "property"))
	if err != nil {
		return nil, err
	}
	props.HintUnused(e, []string{
		"print.timestamp", "print.partition", "print.offset", "print.delivery", "print.epoch", "print.headers", "print.key", "print.value",
	}, "key.separator", "line.separator", "headers.separator", "null.literal",
		"key.deserializer", "value.deserializer", "headers.deserializer")
	for _, d := range []string{"key", "value"} {
		if g.Has(d + "-deserializer") {
			props[d+".deserializer"] = g.Value(d + "-deserializer")
		}
	}
	return message.New(g.Or("formatter", message.Default), props)
}
