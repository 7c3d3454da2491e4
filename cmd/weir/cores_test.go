package main

import "testing"

func TestUsableCores(t *testing.T) {
	for _, c := range []struct {
		cores  int
		memory int64
		want   int
	}{{2, 64 << 30, 2}, {32, 16 << 30, 32}, {64, 2 << 30, 4}, {64, 256 << 20, 0}} {
		if got := usableCores(c.cores, c.memory); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}
