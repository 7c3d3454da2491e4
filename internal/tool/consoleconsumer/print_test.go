package consoleconsumer

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/cli"
)

func TestOnlyPrintedRecordsAreAccepted(t *testing.T) {
	reader, closed := io.Pipe()
	_ = reader.Close()
	records := []*kgo.Record{{Value: []byte("four")}, {Value: []byte("no integer")}, {Value: []byte("four")}}
	for _, c := range []struct {
		flag   string
		stdout io.Writer
		want   []kgo.AckStatus
	}{
		{"", io.Discard, []kgo.AckStatus{kgo.AckAccept, kgo.AckRelease}},
		{"--reject-message-on-error", io.Discard, []kgo.AckStatus{kgo.AckAccept, kgo.AckReject, kgo.AckAccept}},
		{"--reject-message-on-error", closed, nil},
	} {
		g, p := newSharePrinter(t, c.stdout, c.flag)
		var got []kgo.AckStatus
		err := p.print(records, func(_ *kgo.Record, err error) { got = append(got, acknowledgement(g, err)) })
		if !slices.Equal(got, c.want) || (err == nil) != (len(got) == len(records)) {
			t.Errorf("%q into %T: %v, %v", c.flag, c.stdout, got, err)
		}
	}
}

// The client accepts an unacknowledged record at the next poll, so only the last poll may leave one.
func TestOnlyTheLastReleasesAreLeftToStop(t *testing.T) {
	valid, invalid := &kgo.Record{Value: []byte("four")}, &kgo.Record{Value: []byte("no integer")}
	for _, c := range []struct {
		flags  string
		second *kgo.Record
		want   []bool
	}{
		{"--release --max-messages 2", valid, []bool{true, true}},
		{"--release --max-messages 3", valid, []bool{false, false}},
		{"--reject --max-messages 2", valid, []bool{false, false}},
		{"", invalid, []bool{false, true}},
		{"--release --reject-message-on-error", invalid, []bool{false, false}},
	} {
		g, p := newSharePrinter(t, io.Discard, c.flags)
		var got []bool
		err := p.print([]*kgo.Record{valid, c.second}, func(_ *kgo.Record, err error) {
			got = append(got, p.leavesToStop(acknowledgement(g, err), err))
		})
		if !slices.Equal(got, c.want) {
			t.Errorf("%q: got %v (%v), want %v", c.flags, got, err, c.want)
		}
	}
}

func newSharePrinter(t *testing.T, stdout io.Writer, flags string) (*cli.Given, *printer) {
	t.Helper()
	e := &cli.Env{Stdout: stdout, Stderr: io.Discard}
	g, err := shareSyntax().Parse(e, strings.Fields("--value-deserializer org.apache.kafka.common.serialization.IntegerDeserializer "+flags))
	if err != nil {
		t.Fatal(err)
	}
	p, err := newPrinter(e, g)
	if err != nil {
		t.Fatal(err)
	}
	p.skip = g.Has("reject-message-on-error")
	return g, p
}
