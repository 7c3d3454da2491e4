package survey

import (
	"testing"

	"weir/internal/node/metadata/mirror"
)

func TestLagTimeIsKnownWithoutTheSource(t *testing.T) {
	topic := Topic{Mirror: &mirror.Topic{State: mirror.Mirroring}, Partitions: []Partition{{Status: &mirror.Status{SourceEnd: -1, LagMs: 9000}}}}
	if records, ms := new(View).KnownLag(topic); records != -1 || ms != 9000 {
		t.Errorf("the lag is %d records and %d ms", records, ms)
	}
	topic.Partitions = append(topic.Partitions, Partition{Err: ErrNoLeader})
	if records, ms := new(View).KnownLag(topic); records != -1 || ms != -1 {
		t.Errorf("with a partition without a leader, the lag is %d records and %d ms", records, ms)
	}
}

func TestLagIsUnknownWhileTheSourceIsNotRead(t *testing.T) {
	problem := mirror.Problem{Cause: mirror.Unreachable}
	for name, c := range map[string]struct {
		state  mirror.State
		status mirror.Status
		want   int64
	}{
		"copying":  {mirror.Mirroring, mirror.Status{ContactAgeMs: 500}, 3},
		"slow":     {mirror.Mirroring, mirror.Status{ContactAgeMs: 9000}, 3},
		"silent":   {mirror.Mirroring, mirror.Status{ContactAgeMs: 11_000}, -1},
		"retrying": {mirror.Mirroring, mirror.Status{Retry: problem}, -1},
		"stopped":  {mirror.Mirroring, mirror.Status{Stop: problem}, -1},
		"paused":   {mirror.Paused, mirror.Status{}, -1},
	} {
		c.status.SourceEnd = 3
		topic := Topic{Mirror: &mirror.Topic{State: c.state}, Partitions: []Partition{{Status: &c.status}}}
		if records, _ := new(View).KnownLag(topic); records != c.want {
			t.Errorf("%s: the lag is %d, want %d", name, records, c.want)
		}
	}
}

func TestUnknownLagTimeIsNotZero(t *testing.T) {
	down := mirror.Problem{Cause: mirror.Unreachable}
	for name, c := range map[string]struct {
		state  mirror.State
		status mirror.Status
		want   int64
	}{
		"caught up":   {mirror.Mirroring, mirror.Status{}, 0},
		"unreachable": {mirror.Mirroring, mirror.Status{Retry: down, LagMs: 9000}, 9000},
		"stopped":     {mirror.Mirroring, mirror.Status{Stop: down}, -1},
		"paused":      {mirror.Paused, mirror.Status{LagMs: 200}, -1},
	} {
		topic := Topic{Mirror: &mirror.Topic{State: c.state},
			Partitions: []Partition{{Status: &c.status}}}
		if _, ms := new(View).KnownLag(topic); ms != c.want {
			t.Errorf("%s: %d ms, want %d", name, ms, c.want)
		}
	}
}
