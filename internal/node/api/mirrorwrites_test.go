package api

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
)

func TestWritesToAMirrorAreRefused(t *testing.T) {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = 5, 0, 0
	b := batch.NewBuilder(o)
	b.Append(1000, nil, nil, nil)
	copied := b.Build()
	for _, x := range []struct {
		state mirror.State
		code  *kerr.Error
		text  string
	}{
		{mirror.Mirroring, kerr.PolicyViolation, "read-only mirror of link dc1"},
		{mirror.Aborting, kerr.NotEnoughReplicas, "is being ended"},
		{mirror.Ended, kerr.ProducerFenced, "restart the producer"},
	} {
		r := newRig(t, 1, 1)
		mirrored.Set(r.replica(0), &mirror.Topic{State: mirror.Mirroring})
		if err := mirrored.Of(r.replica(0)).Append(4, copied); err != nil {
			t.Fatal(err)
		}
		mirrored.Set(r.replica(0), &mirror.Topic{Link: "dc1", State: x.state, RetiredBelow: 6, Cuts: []mirror.Cut{{Offset: 1, Epoch: 4}}})

		req := produceRequest(1, 0)
		req.Topics[0].Partitions[0].Records = copied
		if row := r.rows(r.produce(t.Context(), req))[0]; row.ErrorCode != x.code.Code || row.ErrorMessage == nil || !strings.Contains(*row.ErrorMessage, x.text) {
			t.Errorf("%s: %+v", x.state, row)
		}
		req.Acks = 0
		if _, closed := r.produce(t.Context(), req).(wire.Fail); !closed {
			t.Errorf("%s: acks=0 does not close the connection", x.state)
		}
		markers := &Markers{Images: r.images, Replicas: r.replicas, Clock: r.clock}
		res := markers.Write(t.Context(), &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
			{ProducerID: 5, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}}},
		}})
		want := kerr.UnsupportedForMessageFormat
		if x.state.IsEnding() { // a deposed leader must not tell a coordinator that its marker is needless
			want = kerr.NotEnoughReplicas
		}
		if got := res.Markers[0].Topics[0].Partitions[0].ErrorCode; got != want.Code || r.replica(0).Log().LogEnd() != 1 {
			t.Errorf("%s: a marker gets code %d, and the log ends at %d", x.state, got, r.replica(0).Log().LogEnd())
		}
		if _, err := r.replica(0).PrepareDeleteRecords(1); (code(err) == kerr.PolicyViolation.Code) == (x.state == mirror.Ended) {
			t.Errorf("%s: DeleteRecords: %v", x.state, err)
		}
	}
}
