package web

import (
	"math"
	"net/url"
	"testing"
)

func TestIntNamesTheViolatedBound(t *testing.T) {
	for text, want := range map[string]string{
		"x":                     `Partitions must be a whole number, not "x".`,
		"0":                     `Partitions must be a whole number of at least 1, not "0".`,
		"-99999999999999999999": `Partitions must be a whole number of at least 1, not "-99999999999999999999".`,
		"2147483648":            `Partitions must be a whole number of at most 2,147,483,647, not "2147483648".`,
	} {
		r := &Request{Form: url.Values{"partitions": {text}}}
		if _, err := r.Int("partitions", 0, 1, math.MaxInt32); err == nil || err.Error() != want {
			t.Errorf("%q gives %v, want %s", text, err, want)
		}
	}
}
