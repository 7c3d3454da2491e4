package reassign

import (
	"strings"
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/cli"
)

func TestReview(t *testing.T) {
	const gigabyte = 1e9
	id := balance.ID{Topic: "t"}
	c := &balance.Cluster{Partitions: []balance.Partition{{ID: id, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}}}
	for i, rack := range "abbbba" {
		c.Brokers = append(c.Brokers, balance.Broker{ID: int32(i + 1), Rack: string(rack)})
	}
	c.SetDisks(map[int32][]balance.Disk{
		1: {{Path: "/old", Logs: map[balance.ID]int64{id: 9 * gigabyte}}, {Path: "/small", Free: gigabyte}},
		4: {{Path: "/small", Free: gigabyte}},
		5: {{Path: "/d", Cordoned: true}},
	})
	for _, x := range []struct {
		to   []int32
		dirs []string
		rate int64
		want string
	}{
		{[]int32{1, 3}, nil, gigabyte, ""},
		{[]int32{2, 1}, []string{anywhere, "/old"}, -1, ""},
		{[]int32{1, 4}, nil, gigabyte, "broker 4 lacks disk space: 9 GB"},
		{[]int32{1, 2}, []string{"/small", anywhere}, gigabyte, "/small has 1 GB free"},
		{[]int32{1, 5}, nil, gigabyte, "cordoned"},
		{[]int32{1, 6}, nil, gigabyte, "fewer racks"},
		{[]int32{1}, nil, gigabyte, "replication factor falls"},
		{[]int32{1, 3}, nil, 10_000, "at least 10 d"},
		{[]int32{1, 3}, nil, -1, "--throttle"},
	} {
		var out strings.Builder
		review(&cli.Env{Stderr: &out}, c, []assignment{{Partition: id, Replicas: x.to, Dirs: x.dirs}}, x.rate)
		if got := out.String(); !strings.Contains(got, x.want) || strings.Count(got, "\n") != min(len(x.want), 1) {
			t.Errorf("%+v: %q", x, got)
		}
	}
}
