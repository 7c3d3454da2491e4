package wire

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
)

func TestShareFetchResponseEncodesLikeKmsg(t *testing.T) {
	content := []byte("0123456789")
	file := sharedFile(t, content)
	for version := int16(1); version <= 2; version++ {
		failed := kmsg.ShareFetchResponseTopicPartition{
			Partition: 1, ErrorCode: 6, ErrorMessage: new("moved"), AcknowledgeErrorCode: 121, AcknowledgeErrorMessage: new("not held"),
			CurrentLeader: kmsg.ShareFetchResponseTopicPartitionCurrentLeader{LeaderID: 2, LeaderEpoch: 9}, Records: []byte{},
		}
		served := kmsg.ShareFetchResponseTopicPartition{
			Partition: 4, Records: []byte("12789"),
			AcquiredRecords: []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{FirstOffset: 5, LastOffset: 8, DeliveryCount: 2}},
		}
		body := &kmsg.ShareFetchResponse{
			Version: version, ThrottleMillis: 7, AcquisitionLockTimeoutMillis: 30_000,
			Topics: []kmsg.ShareFetchResponseTopic{
				{TopicID: [16]byte{1}, Partitions: []kmsg.ShareFetchResponseTopicPartition{failed}},
				{TopicID: [16]byte{2}, Partitions: []kmsg.ShareFetchResponseTopicPartition{served, failed}},
			},
			NodeEndpoints: []kmsg.ShareFetchResponseNodeEndpoint{{NodeID: 2, Host: "h", Port: 1, Rack: new("r")}, {NodeID: 3}},
		}
		r := &ShareFetchResponse{Body: body, Records: [][]vfs.Region{nil, {{File: file, Off: 1, N: 2}, {File: file, Off: 7, N: 3}}, nil}}
		h := Header{Key: int16(kmsg.ShareFetch), Version: version, CorrelationID: 11}
		var g Gather
		if err := r.Encode(&g, h); err != nil {
			t.Fatal(err)
		}
		var got []byte
		at := 0
		for _, p := range g.Parts {
			got, at = append(append(got, g.Buf[at:p.Meta]...), content[p.Region.Off:][:p.Region.N]...), p.Meta
		}
		if got, want := append(got, g.Buf[at:]...), AppendResponse(nil, h, body); !bytes.Equal(got, want) {
			t.Errorf("v%d:\n%x, want\n%x", version, got, want)
		}
	}
}
