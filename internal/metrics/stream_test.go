package metrics

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
)

func manyPartitions(n int) *Registry {
	var logs []Log
	var o Offsets
	for i := range int32(n) {
		topic := fmt.Sprint("topic-", i/100)
		logs = append(logs, Log{Topic: topic, Partition: i % 100, Leads: true})
		o.Partitions = append(o.Partitions, Partition{Topic: topic, Partition: i % 100})
		o.Commits = append(o.Commits, Commit{Group: "group", Topic: topic, Partition: i % 100})
	}
	r := New()
	r.Register(Sources{Logs: slices.Values(logs)})
	r.RegisterOffsets(func(context.Context) Offsets { return o })
	return r
}

func writeStreams(r *Registry) {
	w := textWriter{out: bufio.NewWriter(io.Discard)}
	for _, write := range r.streams {
		write(context.Background(), &w)
	}
}

func TestSeriesOfPartitionsAllocateNothingEach(t *testing.T) {
	r := manyPartitions(10_000)
	if n := testing.AllocsPerRun(1, func() { writeStreams(r) }); n > 500 {
		t.Errorf("%v allocations for 10,000 partitions", n)
	}
}

func BenchmarkTenThousandPartitions(b *testing.B) {
	r := manyPartitions(10_000)
	b.ReportAllocs()
	for b.Loop() {
		writeStreams(r)
	}
}

func TestDirectoryThatIsNotUTF8(t *testing.T) {
	r := New()
	r.Register(Sources{Dirs: func(yield func(string, bool) bool) { yield("/caf\xe9", false) }})
	r.RegisterHandover(func() Handover { return Handover{Disks: map[string]DiskFaults{"/caf\xe9": {}}} })
	if text := scrapeText(r); strings.Count(text, `="\"/caf\\xe9\""`) != 4 {
		t.Errorf("got:\n%s", text)
	}
}

func FuzzAcceptsGzip(f *testing.F) {
	for header, want := range map[string]bool{"": false, "gzip": true, "br, gzip; q=0.5": true, "gzip;q=0": false, "identity": false} {
		if acceptsGzip(header) != want {
			f.Errorf("%q: want %v", header, want)
		}
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, header string) {
		if acceptsGzip(header) && !strings.Contains(strings.ReplaceAll(header, " ", ""), "gzip") {
			t.Errorf("%q does not ask for gzip", header)
		}
	})
}
