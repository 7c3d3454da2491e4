package consoleconsumer

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func shareSyntax() *cli.Jopt {
	return &cli.Jopt{
		About:         "Prints the records of a topic as a member of a share group: each record goes to one member, and comes again unless it is accepted.",
		AlwaysChanges: true,
		Options: slices.Concat(shared("print.key, print.offset, print.delivery, print.partition, print.timestamp, print.headers"), []cli.Option{
			{Name: "topic", Arg: "topic", Help: "(required) the topic to read"},
			{Name: "release", Help: "give records back after printing, so that they are delivered again"},
			{Name: "reject", Help: "reject records after printing: they are not delivered again"},
			{Name: "reject-message-on-error", Help: "reject a record that cannot be printed, and continue"},
			{Name: "consumer-config", Arg: "file", Help: "the old name of --command-config"},
		}),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --topic jobs --group workers --formatter-property print.delivery=true",
			"--bootstrap-server 127.0.0.1:9092 --topic jobs --group workers --release --max-messages 10",
			"--bootstrap-server 127.0.0.1:9092 --topic jobs --group workers --max-messages 1 --command-property max.poll.records=1 " +
				"--command-property share.acquire.mode=record_limit --command-property fetch.max.wait.ms=20",
		},
	}
}

// ShareCommand is kafka-console-share-consumer.
func ShareCommand() cli.Command {
	return cli.NewCommand("console-share-consumer", "Print records as a member of a share group", shareSyntax, runShare)
}

func runShare(ctx context.Context, e *cli.Env, g *cli.Given) error {
	switch {
	case !g.Has("topic"):
		return cli.Failf("--topic is a required argument")
	case g.Has("reject") && g.Has("release"):
		return cli.Failf("At most one of --reject and --release may be specified.")
	}
	if err := g.Need("bootstrap-server"); err != nil {
		return err
	}
	props, err := settings(e, g, "consumer-config")
	if err != nil {
		return err
	}
	if props["group.id"] == "" {
		props["group.id"] = "console-share-consumer"
	}
	p, err := newPrinter(e, g)
	if err != nil {
		return err
	}
	p.skip, p.skipping = g.Has("reject-message-on-error"), "rejecting"
	records := &acquired{}
	p.source = records.read
	c, err := client.NewConsumer(e, client.Options{Bootstrap: g.Value("bootstrap-server"), Name: "console-share-consumer"}, props,
		client.Subscription{Topic: g.Value("topic"), Share: true}, kgo.WithHooks(p.progress, records))
	if err != nil {
		return unknown(e, err)
	}
	var handled int64
	err = p.run(ctx, c, func(r *kgo.Record, err error) {
		handled++
		r.Ack(acknowledgement(g, err))
	})
	if stopped := c.Stop(); err == nil {
		err = stopped
	}
	if n := records.total.Load() - handled; n > 0 {
		e.Hint("released %d of the fetched records without printing them. Each has used a delivery attempt, and the group gives up a "+
			"record after its last one; the last example in --help fetches one record at a time", n)
	}
	return err
}

// acknowledgement is what becomes of a record that was printed, or that the formatter has refused.
func acknowledgement(g *cli.Given, formatErr error) kgo.AckStatus {
	switch {
	case formatErr != nil && g.Has("reject-message-on-error"):
		return kgo.AckReject
	case formatErr != nil, g.Has("release"):
		return kgo.AckRelease
	case g.Has("reject"):
		return kgo.AckReject
	}
	return kgo.AckAccept
}
