package repair

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
)

// scriptedPeer is a host whose broker 2 responds to each fetch with the next error code, and no records.
type scriptedPeer struct {
	Host
	image *image.Image
	codes []int16
}

func (p *scriptedPeer) Image() *image.Image { return p.image }
func (p *scriptedPeer) Connect(int32) Peer  { return p }
func (p *scriptedPeer) Close()              {}

func (p *scriptedPeer) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	rows := []kmsg.FetchResponseTopicPartition{{ErrorCode: p.codes[0]}}
	p.codes = p.codes[1:]
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: rows}}}, nil
}

func TestPeerLacksALostEndOnlyIfItServesBeforeAndAfter(t *testing.T) {
	broker := records.NewRegisterBrokerRecord()
	broker.BrokerID, broker.Fenced = 2, false
	delta := image.NewDelta(image.New())
	if err := delta.Replay(records.Versioned{Record: &broker, Version: 3}); err != nil {
		t.Fatal(err)
	}
	img := delta.Apply(image.Provenance{})
	replica := newIntactHost(t, clock.System{}, 1).replicas[0]
	failed := kerr.KafkaStorageError.Code
	for name, c := range map[string]struct {
		codes []int16 // at the end, at the first and the last lost offset, and at the end again
		want  bool
	}{
		"it has the same damage":      {[]int16{0, failed, failed, 0}, true},
		"it comes online meanwhile":   {[]int16{failed, failed, failed, 0}, false},
		"it goes offline meanwhile":   {[]int16{0, failed, failed, failed}, false},
		"it has not copied this much": {[]int16{0, kerr.ReplicaNotAvailable.Code, failed, 0}, false},
	} {
		m := New(Options{Host: &scriptedPeer{image: img, codes: c.codes}, Clock: clock.System{}})
		got := m.lacksToo(t.Context(), &job{replica: replica, log: replica.Log()}, 2, storage.LostEnd{From: 5, End: 9})
		if got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
