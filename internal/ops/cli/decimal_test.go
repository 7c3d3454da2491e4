package cli

import (
	"math"
	"testing"
)

func TestDecimal(t *testing.T) {
	for x, want := range map[float64]string{
		0: "0.0", 7: "7.0", -0.25: "-0.25", 1e7: "1.0E7", 12345678.5: "1.23456785E7", 0.0005: "5.0E-4", 9999999: "9999999.0", math.Inf(-1): "-Infinity",
	} {
		if got := Decimal(x, 64); got != want {
			t.Errorf("%g: %s, not %s", x, got, want)
		}
	}
}
