package api

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
)

// newCutOffRig has three brokers. Broker 1 leads partition 0 with broker 2 in sync, and partition 1 alone.
func newCutOffRig(t *testing.T, successors ...int32) (*rig, CutOff) {
	r := newRig(t, 2, 1, 2)
	for id := range int32(3) {
		b := records.NewRegisterBrokerRecord()
		b.BrokerID, b.Fenced = id+1, false
		b.EndPoints = []records.RegisterBrokerRecordEndPoint{{Host: "h", Port: 1}}
		r.change(records.Versioned{Record: &b})
	}
	change := records.NewPartitionChangeRecord()
	change.TopicID, change.PartitionID, change.ISR = rigTopic, 1, []int32{1}
	r.change(records.Versioned{Record: &change})
	return r, CutOff{NodeID: 1, PossibleSuccessors: func() []int32 { return successors }}
}

func TestCutOffBrokerNamesTheNextCoordinator(t *testing.T) {
	for name, test := range map[string]struct {
		self       int32
		successors []int32
		want       int32
	}{
		"not cut off":            {1, nil, 1},
		"cut off":                {1, []int32{2, 3}, 2},
		"its follower is heard":  {1, []int32{3, 4}, 1},
		"another is coordinator": {3, []int32{1, 2}, 1},
	} {
		r, cutOff := newCutOffRig(t, test.successors...)
		cutOff.NodeID = test.self
		groups := NewCoordinated(firstPartition{}, InternalTopic{Name: "t"})
		h := FindCoordinator{Images: r.images, Groups: groups, CutOff: cutOff}
		if got := h.find(r.call(), "g", &kmsg.FindCoordinatorRequest{}).NodeID; got != test.want {
			t.Errorf("%s: the coordinator is %d, want %d", name, got, test.want)
		}
	}
}

func TestCutOffBrokerRedirectsOnlyAnEmptyFetchOfSarama(t *testing.T) {
	both := []int32{2, 3}
	for name, test := range map[string]struct {
		library           string
		successors        []int32
		partition, offset int32
		want              error
	}{
		"at the end":         {"sarama", both, 0, 1, kerr.NotLeaderForPartition},
		"with a backlog":     {"sarama", both, 0, 0, nil},
		"beyond the end":     {"sarama", both, 0, 9, kerr.OffsetOutOfRange},
		"without a follower": {"sarama", both, 1, 0, nil},
		"not cut off":        {"sarama", nil, 0, 1, nil},
		"another library":    {"", both, 0, 1, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, cutOff := newCutOffRig(t, test.successors...)
			r.append(0)
			r.follow(0, 1)
			f, call := r.fetcher(), r.call()
			f.CutOff = cutOff
			call.Conn.SetSoftware(network.Software{Name: test.library})
			q := fetchQuery{order: []int32{test.partition}, at: map[int32]int64{test.partition: int64(test.offset)}}

			row := f.Handle(t.Context(), call, q.request()).(*wire.FetchResponse).Topics[0].Partitions[0]
			if row.ErrorCode != code(test.want) {
				t.Errorf("%s: got %v, want %v", name, kerr.ErrorForCode(row.ErrorCode), test.want)
			}
		})
	}
}

func TestCutOffBrokerDisconnectsOnlyATransactionalProducer(t *testing.T) {
	both := []int32{2, 3}
	for name, test := range map[string]struct {
		id         *string
		successors []int32
		partition  int32
		closes     bool
	}{
		"cut off":            {new("a"), both, 0, true},
		"not cut off":        {new("a"), nil, 0, false},
		"without a follower": {new("a"), both, 1, false},
		"unknown partition":  {new("a"), both, 9, false},
		"not transactional":  {nil, both, 0, false},
	} {
		r, cutOff := newCutOffRig(t, test.successors...)
		static, _, err := config.Load("test", []byte(
			"process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"), nil)
		if err != nil {
			t.Fatal(err)
		}
		p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock, CutOff: cutOff}
		p.Verification.Configs = staticConfigs{config.NewEffective(static, nil, nil)}
		req := produceRequest(-1, test.partition)
		req.TransactionID = test.id

		_, closes := p.Handle(t.Context(), r.call(), req).(wire.Fail)
		if closes != test.closes || closes && r.replica(0).Log().LogEnd() != 0 {
			t.Errorf("%s: closes is %t, and the log ends at %d", name, closes, r.replica(0).Log().LogEnd())
		}
	}
}

func TestCutOffBrokerDisconnectsASaramaProducerOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, cutOff := newCutOffRig(t, 2, 3)
		p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock, CutOff: cutOff}
		expect := func(library, id string, want error) {
			t.Helper()
			req, call := produceRequest(-1, 0), r.call()
			req.TransactionID = &id
			call.Conn.SetSoftware(network.Software{Name: library})
			if got := newProduceState(p, call, req).checkCutOff(); !errors.Is(got, want) {
				t.Fatalf("%s with the id %s: got %v, want %v", library, id, got, want)
			}
		}
		expect("kafka-python", "p", errCutOff)
		expect("kafka-python", "p", errCutOff)
		expect("sarama", "s", errCutOff)
		expect("sarama", "s", nil)
		for i := range 999 {
			expect("sarama", strconv.Itoa(i), errCutOff)
		}
		expect("sarama", "one too many", nil)
		time.Sleep(time.Minute)
		expect("sarama", "s", errCutOff)
	})
}
