package dumplog

import (
	"bufio"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"

	"weir/internal/ops/cli"
)

func syntax() *cli.Jopt {
	return &cli.Jopt{
		About: "Prints the contents of files in a log directory: segments, indexes, snapshots. Nothing is changed; the node may run.",
		Needs: []string{"files"},
		Options: []cli.Option{
			{Name: "files", Arg: "file1,file2,...", Help: "(required) what to print: .log, .index, .timeindex, .txnindex, .snapshot, .checkpoint"},
			{Name: "print-data-log", Help: "keys and values too, as text; credentials in the metadata log are hidden"},
			{Name: "json", Help: "only the committed records of one partition's .log files, as lines for weir produce --json"},
			{Name: "deep-iteration", Help: "each record, not only each batch"},
			{Name: "skip-record-metadata", Help: "of records only keys and values, no offsets and sizes"},
			{Name: "cluster-metadata-decoder", Help: "the file is of __cluster_metadata: show its records"},
			{Name: "offsets-decoder", Help: "the file is of __consumer_offsets: show groups and commits"},
			{Name: "transaction-log-decoder", Help: "the file is of __transaction_state: show transactions"},
			{Name: "share-group-state-decoder", Help: "the file is of __share_group_state: show what share groups acknowledged"},
			{Name: "remote-log-metadata-decoder", Help: "the file is of __remote_log_metadata: show segments in tiered storage"},
			{Name: "key-decoder-class", Arg: "class", Optional: true, Help: "how keys are read: StringDecoder, LongDecoder, IntegerDecoder or DefaultDecoder of org.apache.kafka.tools.api"},
			{Name: "value-decoder-class", Arg: "class", Optional: true, Help: "how values are printed; it takes the classes of --key-decoder-class"},
			{Name: "max-bytes", Arg: "bytes", Help: "stop each segment after so many bytes"},
			{Name: "index-sanity-check", Help: "only check indexes as a node does when it starts"},
			{Name: "verify-index-only", Help: "compare indexes with their segments, print only what is wrong"},
			{Name: "max-message-size", Arg: "bytes", Help: "the largest batch that an index may point to (default: 5242880)"},
		},
		Examples: []string{
			"--files orders-0/00000000000000000000.log --print-data-log",
			"--files __cluster_metadata-0/00000000000000000000.log --cluster-metadata-decoder --skip-record-metadata",
			"--files orders-0/00000000000000000000.index,orders-0/00000000000000000000.timeindex --verify-index-only",
		},
	}
}

// Command is kafka-dump-log.
func Command() cli.Command {
	return cli.NewCommand("dump-log", "Print the contents of segments, indexes and snapshots", syntax, run)
}

// defaultMaxMessage is how many bytes behind an index entry's position its batch is looked for.
const defaultMaxMessage = 5 << 20

// dump is one call of the tool.
type dump struct {
	ctx     context.Context
	e       *cli.Env
	given   *cli.Given
	out     *bufio.Writer
	content parser // nil: keys and values are not printed
	found   findings
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	files, err := g.One("files")
	if err != nil {
		return err
	}
	d := &dump{ctx: ctx, e: e, given: g, out: bufio.NewWriterSize(e.Stdout, 64<<10)}
	if g.Has("json") {
		return d.end(d.export(cli.Items(files)))
	}
	for _, file := range cli.Items(files) {
		fmt.Fprintf(d.out, "Dumping %s\n", file)
		if err := d.file(file); err != nil {
			return d.end(err)
		}
	}
	if err := d.out.Flush(); err != nil {
		return err
	}
	if d.found.print(e); g.Has("verify-index-only") && d.found.hasBadIndex() {
		e.MarkFailed()
	}
	return nil
}

// end prints what there is before the error that ends the tool.
func (d *dump) end(err error) error {
	if flushed := d.out.Flush(); flushed != nil {
		return flushed
	}
	return err
}

func (d *dump) file(path string) error {
	name := filepath.Base(path)
	stem, kind := name, ""
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		stem, kind = name[:i], name[i:]
	}
	const offsetDigits, idLength = 20, 22
	if len(stem) == offsetDigits+1+idLength && stem[offsetDigits] == '-' { // an object of tiered storage
		stem = stem[:offsetDigits]
	}
	switch kind {
	case ".log":
		start, err := strconv.ParseInt(stem, 10, 64)
		if err != nil {
			return notOffset(name, stem)
		}
		return d.log(path, fmt.Sprintf("Log starting offset: %d", start))
	case ".checkpoint":
		return d.snapshot(path, stem)
	case ".index":
		return d.offsetIndex(path, stem)
	case ".timeindex":
		return d.timeIndex(path, stem)
	case ".txnindex":
		return d.txnIndex(path)
	case ".snapshot":
		return d.producers(path)
	}
	if err := d.out.Flush(); err != nil {
		return err
	}
	d.e.MarkFailed()
	d.e.Errorf("Ignoring unknown file %s", path)
	return nil
}

// snapshot prints a snapshot of the metadata log, or the records that a node was formatted with.
func (d *dump) snapshot(path, stem string) error {
	if stem == "bootstrap" {
		return d.log(path, "KRaft bootstrap snapshot")
	}
	offset, epoch, _ := strings.Cut(stem, "-")
	end, err := strconv.ParseInt(offset, 10, 64)
	if err != nil {
		return notOffset(filepath.Base(path), offset)
	}
	term, err := strconv.ParseInt(epoch, 10, 32)
	if err != nil {
		return notOffset(filepath.Base(path), epoch)
	}
	return d.log(path, fmt.Sprintf("Snapshot end offset: %d, epoch: %d", end, term))
}

func notOffset(name, text string) error {
	return cli.NotANumber(text, name+" is not a Kafka file name: a 20-digit offset comes before the dot")
}

// size is the value of a flag that limits bytes. Apache Kafka's tool looks at it only when a file needs it.
func (d *dump) size(flag string, without int) (int, error) {
	n, err := d.given.Int(flag, without)
	if err == nil && n < 0 {
		return 0, cli.Failf("--%s %d: it cannot be negative", flag, n)
	}
	return n, err
}

const noLimit = math.MaxInt32
