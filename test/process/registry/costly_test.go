package registry

import (
	"encoding/binary"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// A node whose heap may take 192 MiB has 96 MiB for the check of one record.
func TestHugeRecordsStayWithinTheMemory(t *testing.T) {
	const mib = 1 << 20
	t.Setenv("GOMEMLIMIT", "128MiB")
	n := start(t, testnode.New(t, testnode.Options{}))
	must(t, createRequiring(t, n, "huge", [][]int32{{n.ID}}, "weir.schema.validation.level=full"))
	id, err := n.Registry(t).RegisterSchema(t.Context(), "huge-value", sr.Schema{Schema: `"bytes"`}, -1, -1)
	must(t, err)
	newValue := func(size int) []byte {
		value := make([]byte, size)
		binary.BigEndian.PutUint32(value[1:], uint32(id))
		return value
	}
	newGzipWriter := func() *writer {
		w := newWriter(t, n, "huge")
		w.options.Codec = batch.Gzip
		return w
	}

	row := newGzipWriter().want(kerr.InvalidRecord, newValue(100*mib))
	if !strings.Contains(*row.ErrorMessage, "this broker has 96 MiB") {
		t.Errorf("the refusal says: %s", *row.ErrorMessage)
	}

	fits := newValue(60 * mib)
	var producers sync.WaitGroup
	for range 6 {
		w := newGzipWriter()
		producers.Go(func() {
			if row := w.send(fits); row.ErrorCode != 0 {
				t.Errorf("got %+v", row)
			}
		})
	}
	producers.Wait()
	process, err := procfs.NewProc(n.PID())
	must(t, err)
	status, err := process.NewStatus()
	must(t, err)
	t.Logf("the node's peak is %d MiB", status.VmHWM/mib)
	if status.VmHWM > 192*mib {
		t.Error("the node has exceeded its memory")
	}
}
