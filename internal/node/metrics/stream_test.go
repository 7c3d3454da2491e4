package metrics

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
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

func writeStreams(r *Registry, format expfmt.Format) {
	w := seriesWriter{out: bufio.NewWriter(io.Discard), format: format}
	for _, write := range r.streams {
		write(context.Background(), &w)
	}
}

func TestSeriesOfPartitionsAllocateNothingEach(t *testing.T) {
	r := manyPartitions(10_000)
	for _, format := range []expfmt.Format{textFormat, expfmt.NewFormat(expfmt.TypeProtoDelim)} {
		if n := testing.AllocsPerRun(1, func() { writeStreams(r, format) }); n > 500 {
			t.Errorf("%s: %v allocations for 10,000 partitions", format, n)
		}
	}
}

func BenchmarkTenThousandPartitions(b *testing.B) {
	r := manyPartitions(10_000)
	b.ReportAllocs()
	for b.Loop() {
		writeStreams(r, textFormat)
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
