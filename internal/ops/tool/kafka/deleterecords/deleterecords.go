// Package deleterecords is the command kafka-delete-records: deletes the records of partitions before an offset.
package deleterecords

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/partitionfile"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About:         "Deletes the records of partitions up to an offset. The deletion is immediate and permanent.",
		AlwaysChanges: true,
		Needs:         []string{"bootstrap-server", "offset-json-file"},
		Options: cli.WithConnection([]cli.Option{
			{Name: "offset-json-file", Arg: "file", Help: `the new log start offsets: {"partitions": [{"topic": "orders", "partition": 0, "offset": 1000}], "version": 1}; the record at the offset stays, -1 means the end`},
			cli.OutputOption,
		}),
		Examples: []string{"--bootstrap-server 127.0.0.1:9092 --offset-json-file offsets.json"},
	}
}

// Command is kafka-delete-records.
func Command() cli.Command {
	return cli.NewCommand("delete-records", "Delete the records of partitions before an offset", syntax, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	offsets, err := read(e, g.Value("offset-json-file"))
	if err != nil {
		return err
	}
	c, err := client.ConnectWith(e, g)
	if err != nil {
		return err
	}
	defer c.Close()
	if g.Output == "" {
		e.Println("Executing records delete operation")
	}
	out := admin.DeleteRecords(ctx, c, offsets)
	if slices.ContainsFunc(out, func(d admin.Deletion) bool { return d.Err != nil }) {
		e.MarkFailed()
	}
	if slices.ContainsFunc(out, func(d admin.Deletion) bool { return errors.Is(d.Err, kerr.PolicyViolation) }) {
		e.Hint("%s", admin.DeletionPolicy)
	}
	if g.Output != "" {
		return e.Show(g.Output, table(out))
	}
	e.Println("Records delete operation completed:")
	for _, o := range out {
		if o.Err != nil {
			e.Printf("partition: %s\terror: %s\n", o.Partition, e.Reword(o.Err.Error()))
			continue
		}
		e.Printf("partition: %s\tlow_watermark: %d\n", o.Partition, o.Start)
	}
	return ctx.Err()
}

func read(e *cli.Env, path string) (map[client.Partition]int64, error) {
	list, ok, err := partitionfile.ReadList(e, path, "partitions", "topic", "partition", "offset")
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, cli.Failf("Missing partitions field")
	}
	out := map[client.Partition]int64{}
	var seen []client.Partition
	for _, o := range list {
		p, err := o.Partition()
		if err != nil {
			return nil, err
		}
		offset, err := o.Long("offset")
		if err != nil {
			return nil, err
		}
		out[p], seen = offset, append(seen, p)
	}
	if twice := partitionfile.Duplicates(seen); twice != nil {
		return nil, cli.Failf("Offset json file contains duplicate topic partitions: %s", strings.Join(twice, ","))
	}
	return out, nil
}

func table(out []admin.Deletion) cli.Table {
	t := cli.Table{Columns: []string{"topic", "partition", "lowWatermark", "error"}}
	for _, o := range out {
		if o.Err != nil {
			t.Add(o.Topic, o.Partition.Partition, nil, o.Err.Error())
		} else {
			t.Add(o.Topic, o.Partition.Partition, o.Start, nil)
		}
	}
	return t
}
