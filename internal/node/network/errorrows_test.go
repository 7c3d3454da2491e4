package network

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestMetadataErrorsAreFoundAsByReflection(t *testing.T) {
	type reflected kmsg.MetadataResponse
	res := &kmsg.MetadataResponse{ErrorCode: 1, Topics: []kmsg.MetadataResponseTopic{
		{ErrorCode: 2}, {Partitions: []kmsg.MetadataResponseTopicPartition{{}, {ErrorCode: 3}}},
	}}
	for _, response := range []any{res, (*reflected)(res)} {
		var got []int16
		new(ErrorCodes).Visit(response, func(code int16) { got = append(got, code) })
		if !slices.Equal(got, []int16{1, 2, 3}) {
			t.Errorf("%T: got %v", response, got)
		}
	}
}
