package api

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

func TestShareStateRequestWithTooManyKeyBytesIsRefused(t *testing.T) {
	rows := make([]kmsg.DeleteShareGroupStateRequestTopicPartition, 1025)
	req := &kmsg.DeleteShareGroupStateRequest{
		GroupID: strings.Repeat("g", 16<<10), Topics: []kmsg.DeleteShareGroupStateRequestTopic{{Partitions: rows}},
	}
	withoutCoordinator := &shareStateAPI{key: kmsg.DeleteShareGroupState}
	res := withoutCoordinator.Handle(t.Context(), nil, req).(wire.Message).Response.(*kmsg.DeleteShareGroupStateResponse)
	if got := res.Topics[0].Partitions; len(got) != 1 || got[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("got %+v", got)
	}
}
