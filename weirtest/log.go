package weirtest

import (
	"bytes"
	"fmt"
	"io"
	"sync"
)

// logTailBytes is how much of the end of the log is kept at least.
const logTailBytes = 256 << 10

// logTail collects the latest log lines of all nodes.
type logTail struct {
	mu      sync.Mutex
	text    []byte
	dropped int // lines
}

// writer returns a writer for whole lines of one node.
func (l *logTail) writer(node int32) io.Writer { return nodeLog{l, node} }

type nodeLog struct {
	tail *logTail
	node int32
}

func (w nodeLog) Write(line []byte) (int, error) {
	l := w.tail
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = fmt.Appendf(l.text, "[node %d] %s", w.node, line)
	if len(l.text) > 2*logTailBytes {
		cut := bytes.LastIndexByte(l.text[:len(l.text)-logTailBytes], '\n') + 1
		l.dropped += bytes.Count(l.text[:cut], []byte("\n"))
		l.text = append(l.text[:0], l.text[cut:]...)
	}
	return len(line), nil
}

func (l *logTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dropped > 0 {
		return fmt.Sprintf("(%d earlier lines dropped)\n%s", l.dropped, l.text)
	}
	return string(l.text)
}
