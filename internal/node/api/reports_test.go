package api

import (
	"context"
	"errors"
	"slices"
	"testing"

	"weir/internal/node/metadata/image"
)

func TestReportsAreReadByNameAndOncePerRequest(t *testing.T) {
	reads, broken := 0, errors.New("broken")
	bound := bindReports(t.Context(), nil, []Report{
		{Key: "json", Broker: func(context.Context, *Call) (any, error) { reads++; return []int{1}, nil }},
		{Key: "text", Broker: func(context.Context, *Call) (any, error) { return "s3://bucket", nil }},
		{Key: "fails", Broker: func(context.Context, *Call) (any, error) { return nil, broken }},
		{Key: "json", Topics: func(*Call) func(*image.Topic) any {
			reads++
			return func(t *image.Topic) any { return []string{t.Name} }
		}},
	})
	for _, c := range []struct {
		reports     []reportReader
		topic       string
		names, want []string
		reads       int
		err         error
	}{
		{bound.broker, "", nil, nil, 0, nil},
		{bound.topic, "a", []string{"text"}, nil, 0, nil},
		{bound.broker, "", []string{"text", "json"}, []string{"[1]", "s3://bucket"}, 1, nil},
		{bound.broker, "", []string{"json", "fails"}, nil, 1, broken},
		{bound.topic, "a", []string{"json"}, []string{`["a"]`}, 2, nil},
		{bound.topic, "b", []string{"json"}, []string{`["b"]`}, 2, nil},
	} {
		entries, err := appendReports(nil, c.reports, c.names, &image.Topic{Name: c.topic})
		var got []string
		for _, e := range entries {
			got = append(got, *e.Value)
		}
		if !slices.Equal(got, c.want) || reads != c.reads || !errors.Is(err, c.err) {
			t.Errorf("%q of %q: got %q and error %v after %d reads", c.names, c.topic, got, err, reads)
		}
	}
}
