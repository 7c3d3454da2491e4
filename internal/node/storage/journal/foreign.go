package journal

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

// isTornCopy reports whether stored is the beginning of want, with zeros where a power cut has taken bytes.
func isTornCopy(stored, want []byte) bool {
	for i, b := range stored {
		if b != want[i] && b != 0 {
			return false
		}
	}
	return true
}

// checkNoOtherBatch returns errMismatch if writing want at a position would change an intact batch. Any other bytes may
// be overwritten: they are damaged, or are old blocks that some file systems show after a power cut. It reads the file
// from its beginning, because in a file that was replaced no batch need begin at that position.
func checkNoOtherBatch(f vfs.File, size, pos int64, want []byte) error {
	const prefixLen = 17 // what batch.EntryLen needs
	in := bufio.NewReader(io.NewSectionReader(f, 0, size))
	end := pos + int64(len(want))
	var raw []byte
	for at := int64(0); at < end; at += int64(len(raw)) {
		head, err := in.Peek(prefixLen)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		n, _, unreadable := batch.EntryLen(head)
		if unreadable != nil || at+int64(n) > size { // no reader gets past this place either
			return nil
		}
		raw = slices.Grow(raw[:0], n)[:n]
		if _, err := io.ReadFull(in, raw); err != nil {
			return err
		}
		from, to := max(at, pos), min(at+int64(n), end)
		if from < to && isIntact(raw) && !bytes.Equal(raw[from-at:to-at], want[from-pos:to-pos]) {
			return fmt.Errorf("%w: %s has another batch at position %d", errMismatch, f.Name(), at)
		}
	}
	return nil
}

func isIntact(raw []byte) bool {
	e, _, err := batch.NextEntry(raw)
	return err == nil && e.CheckCRC()
}
