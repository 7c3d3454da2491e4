package watch

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

type described = kmsg.MetadataResponseTopicPartition

func at(seconds float64) time.Time { return time.Unix(1000, int64(seconds*1e9)) }

// describe applies metadata of brokers 1 to 3 and of one topic, whose partitions are on all of them.
func describe(m *model, now time.Time, fenced int32, partitions ...described) {
	cluster := &kmsg.DescribeClusterResponse{}
	for id := int32(1); id <= 3; id++ {
		cluster.Brokers = append(cluster.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: id, IsFenced: id == fenced})
	}
	for i := range partitions {
		partitions[i].Partition, partitions[i].Replicas = int32(i), []int32{1, 2, 3}
	}
	m.applyMetadata(now, cluster, &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: partitions}}})
}

func led(leader, epoch int32, isr ...int32) described {
	return described{Leader: leader, LeaderEpoch: epoch, ISR: isr}
}

func checkRoles(t *testing.T, s *Snapshot, health admin.Health, want ...admin.Role) {
	t.Helper()
	topic := s.Topics[0]
	p := topic.Partitions[0]
	if got := []admin.Role{s.Role(p, 1), s.Role(p, 2), s.Role(p, 3)}; !slices.Equal(got, want) || s.ObservedHealth(topic, p) != health {
		t.Errorf("roles %v and health %v, want %v and %v", got, s.ObservedHealth(topic, p), want, health)
	}
}

func TestFailover(t *testing.T) {
	var m model
	m.resume(at(0))
	describe(&m, at(0), 0, led(1, 0, 1, 2, 3), led(1, 0, 1, 2, 3))
	m.brokers[1].probed = at(0)
	checkRoles(t, m.snapshot(at(1)), admin.Healthy, admin.Leader, admin.InSync, admin.InSync)
	checkRoles(t, m.snapshot(at(2)), admin.LeaderSilent, admin.Unresponsive, admin.InSync, admin.InSync)
	describe(&m, at(3), 1, led(2, 1, 2, 3), led(1, 0, 1, 2, 3))
	describe(&m, at(3.4), 1, led(1, 0, 1, 2, 3), led(2, 1, 2, 3)) // the first partition is out of date
	checkRoles(t, m.snapshot(at(4)), admin.UnderReplicated, admin.Offline, admin.Leader, admin.InSync)
	describe(&m, at(5), 0, led(2, 1, 2, 3), led(2, 1, 2, 3))
	checkRoles(t, m.snapshot(at(5)), admin.UnderReplicated, admin.Lagging, admin.Leader, admin.InSync)
	m.resume(at(65))
	describe(&m, at(65), 0, led(-1, 2), led(3, 2, 3))

	s := m.snapshot(at(65))
	checkRoles(t, s, admin.Leaderless, admin.Lagging, admin.Lagging, admin.Lagging)
	var got [][4]int
	for _, e := range s.Events {
		got = append(got, [4]int{int(e.Kind), int(e.From), int(e.To), e.Count})
	}
	want := [][4]int{
		{int(BrokerSilent), 0, 1, 0}, {int(BrokerDown), 0, 1, 0}, {int(LeftISR), 0, 1, 2}, {int(LeaderMoved), 1, 2, 2},
		{int(BrokerUp), 0, 1, 0}, {int(Resumed), 0, 0, 0},
	}
	if !slices.Equal(got, want) || s.Since != at(0) {
		t.Errorf("events %v since %v, want %v", got, s.Since, want)
	}
}

func TestThroughput(t *testing.T) {
	var m model
	m.resume(at(0))
	describe(&m, at(0), 0, led(1, 0, 1, 2, 3), led(1, 0, 1, 2, 3), led(2, 0, 1, 2, 3))
	measure := func(now time.Time, end int64, sizes ...int64) {
		m.applyEnds(now, &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{
			Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: end}, {Partition: 1, ErrorCode: 6, Offset: -1}},
		}}})
		logs := kmsg.DescribeLogDirsResponseDirTopic{Topic: "t"}
		for i, size := range sizes {
			logs.Partitions = append(logs.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(i), Size: size})
		}
		dirs := []kmsg.DescribeLogDirsResponseDir{{Topics: []kmsg.DescribeLogDirsResponseDirTopic{logs}}}
		m.applySizes(now, m.brokers[1], &kmsg.DescribeLogDirsResponse{Dirs: dirs}, nil)
		m.sample(now)
	}
	measure(at(0), 5000, 1000, 9000, 1000)
	measure(at(2), 5100, 1600, 0, 7000) // retention has emptied the second log, and the third is a follower's
	if got, want := m.snapshot(at(2)).Samples, []Sample{{at(2), Rates{50, 300}, nil}}; !slices.Equal(got, want) {
		t.Errorf("samples %v, want %v", got, want)
	}

	m.resume(at(50)) // too short for a sample
	m.resume(at(100))
	describe(&m, at(100), 0, led(1, 0, 1, 2, 3), led(1, 0, 1, 2, 3), led(2, 0, 1, 2, 3))
	measure(at(100), 6080, 11500, 0, 9000)
	measure(at(102), 6100, 11600, 0, 9000)
	measure(at(104), 6100, 11600, 0, 9000)
	got := m.snapshot(at(104)).Samples
	if len(got) != 3 || got[1].Rates != (Rates{10, 50}) || got[1].Pause == nil || *got[1].Pause != (Rates{10, 100}) || got[2].Pause != nil {
		t.Errorf("samples after a pause: %+v", got)
	}
}

func TestAskAnyPassesFrozenAndDeadBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, address, err := client.FirstSuccess(t.Context(), []string{"frozen", "dead", "up", "spare"}, time.Second,
			func(ctx context.Context, address string) (int, error) {
				switch address {
				case "frozen":
					<-ctx.Done()
					return 0, ctx.Err()
				case "dead":
					return 0, errors.New("refused")
				}
				return 1, nil
			})
		if address != "up" || err != nil || time.Since(began) != time.Second {
			t.Errorf("%q, %v after %v", address, err, time.Since(began))
		}
	})
}

func TestBriefPauseLosesNoChange(t *testing.T) {
	var m model
	m.resume(at(0))
	describe(&m, at(0), 0, led(1, 0, 1, 2, 3))
	m.brokers[1].probed = at(0)
	m.resume(at(1.5))
	describe(&m, at(1.5), 0, led(2, 1, 1, 2, 3))
	if events := m.snapshot(at(1.5)).Events; len(events) != 1 || events[0].Kind != LeaderMoved {
		t.Errorf("got %+v", events)
	}
}

func TestBrokerIsMeasuringUntilItsFirstSizesOrError(t *testing.T) {
	var m model
	m.resume(at(0))
	describe(&m, at(0), 0, led(1, 0, 1, 2, 3))
	m.applySizes(at(0), m.brokers[1], kmsg.NewPtrDescribeLogDirsResponse(), nil)
	m.applySizes(at(0), m.brokers[2], nil, errors.New("denied"))
	if got := m.snapshot(at(0)).Measuring; !slices.Equal(got, []int32{3}) {
		t.Errorf("measuring %v", got)
	}
}
