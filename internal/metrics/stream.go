package metrics

import (
	"bufio"
	"strconv"
	"strings"

	"weir/internal/base/escape"
)

// Series of topics and partitions are written as text directly. Prometheus' registry would hold about a kilobyte for each
// until the scrape ends.

// column is a metric with at most one series for each row of type T.
type column[T any] struct {
	name  string
	help  string
	value func(*T) int64 // Unknown leaves the series out
}

// Unknown stands for a value that cannot be determined now. Its series is left out.
const Unknown int64 = -1 << 63

// textWriter writes Prometheus' text format. Its bufio.Writer keeps the first error for Flush.
type textWriter struct {
	out  *bufio.Writer
	line []byte
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// appendLabel appends name="value" and a comma. escape.Name leaves neither a newline nor invalid UTF-8.
func appendLabel(line []byte, name, value string) []byte {
	line = append(append(line, name...), `="`...)
	return append(append(line, labelEscaper.Replace(escape.Name(value))...), `",`...)
}

func appendPartition(line []byte, topic string, partition int32) []byte {
	line = strconv.AppendInt(append(line, `partition="`...), int64(partition), 10)
	return appendLabel(append(line, `",`...), "topic", topic)
}

// writeColumns writes each column of rows; labels appends at least one label of a row.
func writeColumns[T any](w *textWriter, rows []T, labels func([]byte, *T) []byte, columns []column[T]) {
	for _, c := range columns {
		kind := "gauge"
		if strings.HasSuffix(c.name, "_total") {
			kind = "counter"
		}
		header := "# HELP " + c.name + " " + c.help + "\n# TYPE " + c.name + " " + kind + "\n"
		for i := range rows {
			v := c.value(&rows[i])
			if v == Unknown {
				continue
			}
			line := labels(append(append(append(w.line[:0], header...), c.name...), '{'), &rows[i])
			line = append(line[:len(line)-1], "} "...)
			w.line, header = append(strconv.AppendInt(line, v, 10), '\n'), ""
			if _, err := w.out.Write(w.line); err != nil {
				return
			}
		}
	}
}

func oneIf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
