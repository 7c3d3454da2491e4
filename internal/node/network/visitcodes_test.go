package network

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

func TestErrorCodesAreTheSameWithoutReflection(t *testing.T) {
	produce := &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{
		{Partitions: []kmsg.ProduceResponseTopicPartition{{}, {ErrorCode: 3}}},
		{Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: 2}}},
	}}
	fetch := &wire.FetchResponse{ErrorCode: 70, Topics: []wire.FetchTopic{
		{Partitions: []wire.FetchPartition{{}, {ErrorCode: 6}}},
		{Partitions: []wire.FetchPartition{{ErrorCode: 1}}},
	}}
	var codes ErrorCodes
	for _, res := range []any{produce, fetch} {
		var got, want []int16
		codes.Visit(res, func(code int16) { got = append(got, code) })
		codes.visitByReflection(res, func(code int16) { want = append(want, code) })
		if len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%T: got %v, want %v", res, got, want)
		}
	}
}
