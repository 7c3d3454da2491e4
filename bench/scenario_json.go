package bench

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/batch/compress"
	"weir/test/harness/testnode"
)

// appendEvent appends a JSON record of about 185 bytes.
func appendEvent(buf []byte, sequence int, random *rand.Rand) []byte {
	events, countries := []string{"view", "click", "search", "add_to_cart", "purchase"}, []string{"BR", "CN", "DE", "IN", "JP", "US"}
	return fmt.Appendf(buf, `{"id":"%016x","time":%d,"user":"user-%d","event":"%s","path":"/shop/item/%d",`+
		`"country":"%s","status":200,"bytes":%d,"duration_ms":%d,"cached":%t}`,
		random.Uint64(), 1_700_000_000_000+int64(sequence), random.IntN(1_000_000), events[random.IntN(len(events))], random.IntN(100_000),
		countries[random.IntN(len(countries))], random.IntN(1<<20), random.IntN(500), random.IntN(2) == 0)
}

// eventFile is an input for kcat, with one record on each line.
type eventFile struct {
	path    string
	records int64
	bytes   int64 // of values
}

// writeEvents writes the same records for every side.
func (b *Bench) writeEvents(records int) eventFile {
	b.Helper()
	f, err := os.Create(filepath.Join(testnode.TempDir(b.T), "events"))
	b.check(err)
	events := eventFile{path: f.Name(), records: int64(records)}
	w, random := bufio.NewWriterSize(f, 1<<20), rand.New(rand.NewPCG(1, 1))
	var value []byte
	for i := range records {
		value = appendEvent(value[:0], i, random)
		events.bytes += int64(len(value))
		fmt.Fprintf(w, "%s\n", value) // Flush returns the first error
	}
	b.check(errors.Join(w.Flush(), f.Close()))
	return events
}

// storedBatches reads a topic's batches from the disk of a single node.
func (b *Bench) storedBatches(tp topic) []batch.Batch {
	b.Helper()
	var all []batch.Batch
	for _, path := range b.liveSegments(tp) {
		rest, err := os.ReadFile(path)
		b.check(err)
		for len(rest) > 0 {
			var next batch.Batch
			next, rest, err = batch.Next(rest)
			b.check(err)
			all = append(all, next)
		}
	}
	return all
}

// liveSegments returns a topic's log files on a single node, sorted, without those that wait for deletion.
func (b *Bench) liveSegments(tp topic) []string {
	b.Helper()
	paths, err := filepath.Glob(filepath.Join(b.System.(oneNode).LogDirs[0], tp.name+"-*", "*.log"))
	b.check(err)
	return paths
}

// checkCodec fails unless nearly all records have the codec. librdkafka sends a batch uncompressed if that is smaller, and
// all of them if it doubts that the broker knows the codec.
func checkCodec(batches []batch.Batch, codec batch.Codec) error {
	var all, compressed int64
	for _, stored := range batches {
		all += int64(stored.Count())
		if stored.Codec() == codec {
			compressed += int64(stored.Count())
		}
	}
	if all == 0 || compressed*100 < all*99 {
		return fmt.Errorf("only %d of %d records are compressed with %s", compressed, all, codec)
	}
	return nil
}

// jsonProduction is a stock client that writes small records with one codec.
type jsonProduction struct {
	codec batch.Codec
	// The last round of a broker leaves these for the floor.
	batches []batch.Batch
	bytes   int64
}

func (p *jsonProduction) prepare(b *Bench) func() {
	events := b.writeEvents(amount(b, 600_000, 5000))
	b.Cleanup(func() { p.batches = nil })
	return func() {
		tp := b.topic(partitions, 1)
		batchBytes := 64 << 10
		if b.smallRequests {
			batchBytes = 8 << 10
		}
		b.kcat(tp, events.bytes, "-P", "-z", p.codec.String(), "-X", fmt.Sprint("batch.size=", batchBytes), "-l", events.path)
		b.ends(tp, events.records)
		p.batches, p.bytes = b.storedBatches(tp), events.bytes
		b.check(checkCodec(p.batches, p.codec))
		b.put(figure{Name: "Mean batch, uncompressed", Unit: "KiB", Neutral: true}, float64(events.bytes)/1024/float64(len(p.batches)))
		b.drop(tp)
	}
}

// onFloor decompresses the batches in this process, and does nothing else with them.
func (p *jsonProduction) onFloor(b *Bench) func() {
	return func() {
		before := ownSeconds()
		inflated, err := decompressAll(p.batches)
		seconds := ownSeconds() - before
		b.check(err)
		if inflated < p.bytes {
			b.Fatalf("the batches hold %d bytes, but the values alone have %d", inflated, p.bytes)
		}
		b.put(figure{Name: cpuRow, Unit: "s/GB"}, seconds/(float64(p.bytes)/gb))
	}
}

// decompressAll returns the total size of the batches' records.
func decompressAll(batches []batch.Batch) (size int64, err error) {
	var r compress.Reader
	defer r.Release()
	buf := make([]byte, 256<<10)
	for _, stored := range batches {
		if stored.Codec() == batch.None {
			size += int64(len(stored.RecordBytes()))
			continue
		}
		for err = r.Reset(stored.Codec(), stored.RecordBytes(), false); err == nil; {
			var n int
			n, err = r.Read(buf)
			size += int64(n)
		}
		if !errors.Is(err, io.EOF) {
			return 0, err
		}
	}
	return size, nil
}
