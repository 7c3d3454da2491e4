package api

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/vfs/space"
)

func (r *rig) refuseGrowth() (end func()) {
	r.gate.Restrict(map[string]space.Restriction{"t": {LeadersRefuse: true}})
	return func() { r.gate.Restrict(nil) }
}

func TestRefusalOfAGrowingTopicNamesItsCause(t *testing.T) {
	r := newRig(t, 1, 1)
	r.refuseGrowth()
	row := r.rows(r.newProduce().Handle(r.Context(), r.call(), produceRequest(-1, 0)))[0]
	if row.ErrorCode != kerr.KafkaStorageError.Code || row.ErrorMessage == nil {
		t.Fatalf("got %+v", row)
	}
	if !strings.Contains(*row.ErrorMessage, "nearly full, and topic t is filling it") {
		t.Errorf("got the message %q", *row.ErrorMessage)
	}
}

func TestOldProducersGetARefusalThatTheyRetry(t *testing.T) {
	for version, want := range map[int16]*kerr.Error{3: kerr.NotLeaderForPartition, 4: kerr.KafkaStorageError} {
		r := newRig(t, 1, 1)
		r.refuseGrowth()
		req := produceRequest(-1, 0)
		req.Version = version
		if row := r.rows(r.newProduce().Handle(r.Context(), r.call(), req))[0]; row.ErrorCode != want.Code {
			t.Errorf("version %d: got %+v", version, row)
		}
	}
}

func TestBatchesInFlightKeepTheirOrderThroughARefusal(t *testing.T) {
	r := newRig(t, 1, 1)
	write := r.newSequencedWriter()
	expect := func(want error, sequences ...int32) {
		t.Helper()
		for _, sequence := range sequences {
			if err := write(sequence); !errors.Is(err, want) {
				t.Fatalf("sequence %d: got %v, want %v", sequence, err, want)
			}
		}
	}
	expect(nil, 0)
	end := r.refuseGrowth()
	expect(nil, 0) // a retry of what is stored
	expect(kerr.KafkaStorageError, 1, 2, 3)
	end()
	expect(kerr.OutOfOrderSequenceNumber, 4, 5)
	expect(nil, 1, 2, 3, 4, 5)
}
