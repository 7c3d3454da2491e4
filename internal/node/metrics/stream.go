package metrics

import (
	"bufio"
	"strconv"
	"strings"

	"github.com/prometheus/common/expfmt"

	"weir/internal/common/base/escape"
)

// Series of topics and partitions are encoded directly. Prometheus' registry would hold about a kilobyte for each
// until the scrape ends.

// column is a metric with at most one series for each row of type T.
type column[T any] struct {
	name  string
	help  string
	value func(*T) int64 // Unknown leaves the series out
}

// Unknown stands for a value that cannot be determined now. Its series is left out.
const Unknown int64 = -1 << 63

// seriesWriter writes one scrape. After an error it writes nothing more.
type seriesWriter struct {
	out    *bufio.Writer
	format expfmt.Format
	err    error
	series []byte
	family []byte // only for protobuf, which puts a family's length before it

	nameless bool // leave out the series that name something
}

// labelSet is a series whose labels are being encoded.
type labelSet struct {
	encoded  []byte
	protobuf bool
	named    bool // see isName
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// appendLabel adds a label; in text, as name="value" and a comma. escape.Name leaves neither a newline nor invalid UTF-8.
func appendLabel(l labelSet, name, value string) labelSet {
	l.named = l.named || isName(name, value)
	value = escape.Name(value)
	if !l.protobuf {
		value = labelEscaper.Replace(value)
	}
	return appendEscaped(l, name, value)
}

func appendEscaped[V string | []byte](l labelSet, name string, value V) labelSet {
	if l.protobuf {
		l.encoded = appendProtoLabel(l.encoded, name, value)
	} else {
		l.encoded = append(append(append(append(l.encoded, name...), `="`...), value...), `",`...)
	}
	return l
}

func appendPartition(l labelSet, topic string, partition int32) labelSet {
	var digits [11]byte
	return appendLabel(appendEscaped(l, "partition", strconv.AppendInt(digits[:0], int64(partition), 10)), "topic", topic)
}

func (c column[T]) isCounter() bool { return strings.HasSuffix(c.name, "_total") }

// writeColumns writes each column of rows; labels appends at least one label of a row.
func writeColumns[T any](w *seriesWriter, rows []T, labels func(labelSet, *T) labelSet, columns []column[T]) {
	write := writeProtoColumn[T]
	if w.format == textFormat {
		write = writeTextColumn[T]
	}
	if w.nameless {
		rows = selectNameless(rows, labels)
	}
	for _, c := range columns {
		if w.err == nil {
			w.err = write(w, rows, labels, c)
		}
	}
}

func selectNameless[T any](rows []T, labels func(labelSet, *T) labelSet) (nameless []T) {
	var l labelSet
	for i := range rows {
		l = labels(labelSet{encoded: l.encoded[:0]}, &rows[i])
		if !l.named {
			nameless = append(nameless, rows[i])
		}
	}
	return nameless
}

func writeTextColumn[T any](w *seriesWriter, rows []T, labels func(labelSet, *T) labelSet, c column[T]) error {
	kind := "gauge"
	if c.isCounter() {
		kind = "counter"
	}
	header := "# HELP " + c.name + " " + c.help + "\n# TYPE " + c.name + " " + kind + "\n"
	for i := range rows {
		v := c.value(&rows[i])
		if v == Unknown {
			continue
		}
		line := labels(labelSet{encoded: append(append(append(w.series[:0], header...), c.name...), '{')}, &rows[i]).encoded
		line = append(line[:len(line)-1], "} "...)
		w.series, header = append(strconv.AppendInt(line, v, 10), '\n'), ""
		if _, err := w.out.Write(w.series); err != nil {
			return err
		}
	}
	return nil
}
