package replication

import (
	"context"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/storage/audit"
	"weir/internal/storage/checkpoint"
)

// startPeer responds to ListOffsets.
type startPeer struct {
	offset int64
	code   int16
	err    error
	empty  bool
}

func (startPeer) Close()       {}
func (startPeer) Closed() bool { return false }

func (p startPeer) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp == askEnd && !p.empty {
		p.offset++
	}
	rows := []kmsg.ListOffsetsResponseTopicPartition{{Offset: p.offset, ErrorCode: p.code}}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Partitions: rows}}}, p.err
}

func TestEveryReplicaMustConfirmThatAPrefixIsGone(t *testing.T) {
	offline := kerr.KafkaStorageError.Code
	for last, want := range map[startPeer]bool{
		{offset: 5}:                 true,
		{offset: 6, code: offline}:  true,
		{offset: 0, empty: true}:    true,
		{offset: 4}:                 false,
		{offset: 4, code: offline}:  false,
		{offset: -1, code: offline}: false,
		{offset: 5, err: io.EOF}:    false,
	} {
		peers := map[int32]Peer{2: startPeer{offset: 5}, 3: last}
		o := &Options{Clock: clock.NewManual(start), Connect: func(id int32, _ string) Peer { return peers[id] }}
		err := confirmStarts(t.Context(), o, []int32{2, 3}, checkpoint.TopicPartition{Topic: "a"}, 5)
		if (err == nil) != want {
			t.Errorf("%+v: %v", last, err)
		}
	}
}

func TestOtherDamageIsNotGivenUpWithAPrefix(t *testing.T) {
	for other, want := range map[audit.Kind]bool{audit.ShortTail: true, audit.Gap: false, audit.Surplus: false} {
		if lacksOnlyPrefix(audit.Findings{{Kind: audit.MissingPrefix}, {Kind: other}}) != want {
			t.Errorf("with %s: want %t", other, want)
		}
	}
}
