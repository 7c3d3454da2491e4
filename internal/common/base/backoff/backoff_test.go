package backoff

import (
	"math"
	"testing"
)

func TestDelay(t *testing.T) {
	for _, c := range []struct {
		first, limit int64
		want         []int64
	}{
		{10, 41, []int64{10, 20, 40, 41, 41}},
		{10, 5, []int64{5, 5}},
		{0, 5, []int64{0, 0}},
		{1 << 62, math.MaxInt64, []int64{1 << 62, math.MaxInt64, math.MaxInt64}},
	} {
		var d Delay[int64]
		for range 2 {
			for i, want := range c.want {
				if got := d.Next(c.first, c.limit); got != want || d.Last() != want {
					t.Errorf("%+v: delay %d is %d, and Last returns %d", c, i, got, d.Last())
				}
			}
			d.Reset()
		}
	}
}

type constant float64

func (c constant) Float64() float64 { return float64(c) }

func TestJitter(t *testing.T) {
	for draw, want := range map[constant]int64{0: 1000, 0.5: 875} {
		if got := Jitter(int64(1000), 0.25, draw); got != want {
			t.Errorf("draw %v: got %d, want %d", draw, got, want)
		}
	}
}
