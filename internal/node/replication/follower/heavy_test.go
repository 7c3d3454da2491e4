package follower

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// buildSized returns a response in which topic i has sizes[i] bytes of records.
func buildSized(sizes ...int) *kmsg.FetchResponse {
	res := answer(1)
	for i, size := range sizes {
		topic := row(byte(i), 0, "")
		topic.Partitions[0].RecordBatches = make([]byte, size)
		res.Topics = append(res.Topics, topic)
	}
	return res
}

func TestWhichPartitionsAreHeavy(t *testing.T) {
	const small, ample = maxSmallResponse, 8 << 20
	for name, test := range map[string]struct {
		partitionMax int32
		sizes        []int
		want         []byte
	}{
		"no records":            {ample, []int{0}, nil},
		"a small response":      {ample, []int{small}, nil},
		"beside a light one":    {ample, []int{1, small}, []byte{1}},
		"a spread load":         {ample, []int{small / 2, small / 2, small / 2}, []byte{0, 1, 2}},
		"beside a heavier one":  {ample, []int{small + 1, 8 * small}, []byte{0, 1}},
		"beside empty rows":     {ample, []int{small, small / 4, 0, 0, 0}, []byte{0}},
		"with a low fetch size": {1000, []int{1000}, []byte{0}},
	} {
		o := options()
		o.PartitionMax = test.partitionMax
		c, res := New(o), buildSized(test.sizes...)
		var got []byte
		for range minLargeResponses {
			for _, id := range c.FindHeavy(0, res) {
				got = append(got, id.Topic[0])
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestOnlyALongGapWithASmallResponseEndsASeries(t *testing.T) {
	for _, test := range []struct {
		gapMs, rounds int64
		want          int
	}{{maxSeriesGapMs, 2, 1}, {maxSeriesGapMs + 1, 1, 1}, {maxSeriesGapMs + 1, 2, 0}} {
		c, res := New(options()), buildSized(maxSmallResponse+1)
		got := 0
		for i := range int64(minLargeResponses) {
			c.round += test.rounds
			got += len(c.FindHeavy(i*test.gapMs, res))
		}
		if got != test.want {
			t.Errorf("%+v: got %d heavy partitions", test, got)
		}
	}
}
