package api

import (
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
)

// oneTxn gives every producer the same identity.
type oneTxn struct{ TxnProducers }

func (oneTxn) Init(context.Context, string, int32, txn.Identity) (txn.Identity, *kerr.Error) {
	return txn.Identity{ProducerID: 9, Epoch: 3}, nil
}

// TestInitProducerID6 asks as Apache Kafka's clients do with unstable versions; its brokers gave these answers.
func TestInitProducerID6(t *testing.T) {
	body := func(id string, twoPhase, keep byte) []byte {
		b := append([]byte{byte(len(id) + 1)}, id...)
		b = binary.BigEndian.AppendUint32(b, 60_000)
		b = binary.BigEndian.AppendUint64(b, 1<<64-1)
		return append(binary.BigEndian.AppendUint16(b, 1<<16-1), twoPhase, keep, 0)
	}
	answer := func(code, id, epoch int64) []byte {
		b := binary.BigEndian.AppendUint16([]byte{0, 0, 0, 0}, uint16(code))
		b = binary.BigEndian.AppendUint64(b, uint64(id))
		b = binary.BigEndian.AppendUint16(b, uint16(epoch))
		return append(b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0)
	}
	h := anonymousInit{&InitProducerID{Txns: oneTxn{}}}
	table := NewTable(slog.New(slog.DiscardHandler), h)
	for _, c := range []struct {
		name string
		body []byte
		want []byte // nil: the connection is closed
	}{
		{"neither", body("a", 0, 0), answer(0, 9, 3)},
		{"two-phase commit", body("a", 1, 0), answer(53, -1, -1)},
		{"a transaction to keep", body("a", 0, 1), answer(35, -1, -1)},
		{"both", body("a", 1, 1), answer(53, -1, -1)},
		{"an empty id", body("", 1, 0), answer(42, -1, -1)},
		{"cut before the flags", body("a", 0, 0)[:10], nil},
		{"an id that does not fit", []byte{0xff, 0x7f}, nil},
		{"nothing", nil, nil},
	} {
		header := wire.Header{Key: int16(kmsg.InitProducerID), Version: initProducerIDUnstable}
		table.unstable = true
		switch r := table.Handle(t.Context(), new(network.Conn), header, c.body).(type) {
		case wire.Message:
			if got := r.AppendTo(nil); !bytes.Equal(got, c.want) {
				t.Errorf("%s:\n%x, not\n%x", c.name, got, c.want)
			}
		default:
			if c.want != nil {
				t.Errorf("%s: %+v", c.name, r)
			}
		}
		table.unstable = false
		if r, ok := table.Handle(t.Context(), new(network.Conn), header, c.body).(wire.Fail); !ok {
			t.Errorf("%s: without unstable versions: %+v", c.name, r)
		}
	}
	for on, want := range map[bool]int16{false: 5, true: 6} {
		table.unstable = on
		if got := table.versions()[0].MaxVersion; got != want {
			t.Errorf("unstable %t: version %d is told", on, got)
		}
	}
}

func TestControllerReportsUnstableMetadataVersionOnlyWithUnstableAPIs(t *testing.T) {
	supported := []image.FeatureRange{{Name: image.FeatureMetadata, Min: image.MetadataMinimum, Max: image.MetadataUnstable}}
	for unstable, want := range map[bool]int16{false: image.MetadataLatest, true: image.MetadataUnstable} {
		n := Node{Supported: supported, Unstable: unstable}
		if got := n.controllerFeatures()[0].Max; got != want || supported[0].Max != image.MetadataUnstable {
			t.Errorf("unstable APIs %t: reports %d, want %d; the node's own range is %v", unstable, got, want, supported[0])
		}
	}
}

// anonymousInit serves calls that have no connection.
type anonymousInit struct{ *InitProducerID }

func (h anonymousInit) HandleUnstable(ctx context.Context, c *Call, r *rule) wire.Response {
	c.client = new(acl.Subject)
	return h.InitProducerID.HandleUnstable(ctx, c, r)
}
