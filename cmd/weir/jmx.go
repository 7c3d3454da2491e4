package main

import (
	"context"

	"weir/internal/ops/cli"
)

// jmxCommand answers those who look for Apache Kafka's metrics where Java has them.
func jmxCommand() cli.Command {
	return cli.Command{
		Name: "jmx", About: "Where the metrics are: there is no Java and no JMX here",
		Syntax: &cli.Jopt{About: "Says where the metrics of a node are."},
		Run: func(context.Context, *cli.Env, []string) error {
			return &cli.Failure{
				Text: "A Weir node has no JMX. Its metrics are served over HTTP, in the form that Prometheus reads.",
				Hint: "weir.metrics.listener=127.0.0.1:9404 in server.properties, then: curl http://127.0.0.1:9404/metrics", Code: 1,
			}
		},
	}
}
