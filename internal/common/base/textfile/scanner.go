package textfile

import (
	"bufio"
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewScanner returns the lines of a stream, which may be typed: it never waits for input beyond the end of a line.
// A byte order mark selects UTF-8 or UTF-16.
func NewScanner(r io.Reader) *bufio.Scanner {
	s := bufio.NewScanner(&markReader{in: bufio.NewReader(r)})
	s.Split(SplitLines())
	return s
}

// SplitLines returns a split function for one stream whose lines end in "\n", "\r\n" or "\r". It changes no other byte.
func SplitLines() bufio.SplitFunc {
	afterCR := false
	scanned := 0 // bytes of the current line that hold no line ending, so that a long line is searched once
	return func(data []byte, atEOF bool) (int, []byte, error) {
		start := 0
		if afterCR && len(data) > 0 && data[0] == '\n' {
			start = 1
		}
		from := max(start, scanned)
		if i := bytes.IndexAny(data[from:], "\r\n"); i >= 0 {
			end := from + i
			afterCR, scanned = data[end] == '\r', 0
			return end + 1, data[start:end], nil
		}
		if atEOF && len(data) > start {
			scanned = 0
			return len(data), data[start:], nil
		}
		scanned = len(data)
		return 0, nil, nil
	}
}

// markReader looks for the byte order mark at the first read.
type markReader struct {
	in      *bufio.Reader
	decoded io.Reader
}

func (m *markReader) Read(p []byte) (int, error) {
	if m.decoded == nil {
		first, err := m.in.Peek(1)
		if err != nil {
			return 0, err
		}
		m.decoded = m.in
		if b := first[0]; b == 0xef || b == 0xfe || b == 0xff { // the decoder would wait for three bytes of any text
			m.decoded = transform.NewReader(m.in, unicode.BOMOverride(transform.Nop))
		}
	}
	return m.decoded.Read(p)
}
