package decode

import (
	"bytes"
	"testing"
)

func TestOnlyPrintableWordsAreSkipped(t *testing.T) {
	for _, filler := range []byte{' ', '~'} {
		for at := range 16 {
			for c := range 256 {
				data := bytes.Repeat([]byte{filler}, 19)
				data[at] = byte(c)
				want := 16
				if c < ' ' || c > '~' {
					want = at / 8 * 8
				}
				if got := skipPrintable(data); got != want {
					t.Fatalf("%d bytes of %q are skipped, not %d", got, data, want)
				}
			}
		}
	}
}
