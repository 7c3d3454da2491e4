package consoleconsumer

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/cli"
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
		e := &cli.Env{Stdout: c.stdout, Stderr: io.Discard}
		g, err := shareSyntax().Parse(e, strings.Fields("--value-deserializer org.apache.kafka.common.serialization.IntegerDeserializer "+c.flag))
		if err != nil {
			t.Fatal(err)
		}
		p, err := newPrinter(e, g)
		if err != nil {
			t.Fatal(err)
		}
		p.skip = g.Has("reject-message-on-error")
		var got []kgo.AckStatus
		err = p.print(records, func(_ *kgo.Record, err error) { got = append(got, acknowledgement(g, err)) })
		if !slices.Equal(got, c.want) || (err == nil) != (len(got) == len(records)) {
			t.Errorf("%q into %T: %v, %v", c.flag, c.stdout, got, err)
		}
	}
}
