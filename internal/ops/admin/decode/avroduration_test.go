package decode

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/twmb/avro"
)

func TestAvroDurationMatchesLibrary(t *testing.T) {
	counts := []uint32{0, 1, 12, 1000, 60_000, 3_600_000, math.MaxUint32}
	for _, months := range counts {
		for _, days := range counts {
			for _, millis := range counts {
				data := binary.LittleEndian.AppendUint32(nil, months)
				data = binary.LittleEndian.AppendUint32(data, days)
				data = binary.LittleEndian.AppendUint32(data, millis)
				if got, want := formatAvroDuration(data), avro.DurationFromBytes(data).String(); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			}
		}
	}
}
