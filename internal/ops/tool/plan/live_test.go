package plan

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/measure/traffic"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/sizing"
	"weir/internal/ops/cli"
)

// sampleTwoBrokers samples 100 partitions that broker 1 leads and broker 2 follows.
func sampleTwoBrokers(t *testing.T, change func(*measurement), size func(ms int64) (int64, error)) *measurement {
	m := &measurement{}
	m.Topics = map[string]sizing.Topic{"t": parseTopic("t", client.ConfigValues{"cleanup.policy": "delete"}, 0)}
	for id := range int32(2) {
		dir := sizing.Dir{Disk: balance.Disk{Free: 1e12}, Total: 1e12}
		m.Brokers = append(m.Brokers, sizing.Broker{ID: id + 1, Dirs: []sizing.Dir{dir}})
	}
	for i := range int32(100) {
		p := balance.Partition{ID: balance.ID{Topic: "t", Partition: i}, Leader: 1, Replicas: []int32{1, 2}}
		p.ISR = p.Replicas
		m.Partitions = append(m.Partitions, sizing.Partition{Partition: p, HasSize: true})
	}
	change(m)
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		read := func(context.Context, int32) (map[balance.ID]int64, error) {
			bytes, err := size(time.Since(start).Milliseconds())
			if err != nil {
				return nil, err
			}
			sizes := map[balance.ID]int64{}
			for _, p := range m.Partitions {
				sizes[p.ID] = bytes
			}
			return sizes, nil
		}
		if err := m.sample(t.Context(), DefaultSampleTime, read); err != nil {
			t.Fatal(err)
		}
	})
	return m
}

func TestSampleSaysWhatItMissed(t *testing.T) {
	steady := func(ms int64) (int64, error) { return ms, nil }
	keep := func(*measurement) {}
	for name, x := range map[string]struct {
		change      func(*measurement)
		size        func(ms int64) (int64, error)
		isUncertain bool
		want        []string
	}{
		"steady": {keep, steady, false, []string{
			"writes 100 kB/s, reads not measured", "no retention, and 8.6 GB more each day", "disk in 115 d 17 h",
		}},
		"a silent leader": {func(m *measurement) { m.Brokers[0].Dirs = nil }, steady, false, []string{
			"writes 100 kB/s",
		}},
		"no disk size": {func(m *measurement) { m.Brokers[1].Dirs[0].Total = 0 }, steady, false, []string{
			"not measured  0 B", "the size of the disks of broker 2",
		}},
		"one burst": {keep, func(ms int64) (int64, error) { return min(ms, 2000), nil }, true, []string{
			"writes came in bursts",
		}},
		"a late burst": {keep, func(ms int64) (int64, error) { return max(ms, 8000), nil }, true, []string{
			"for 10s", "writes 20 kB/s",
		}},
		"idle": {keep, func(int64) (int64, error) { return 5, nil }, false, []string{"there were none in the sample"}},
		"falls silent": {keep, func(int64) (int64, error) { return 0, context.DeadlineExceeded }, true, []string{
			"writes not measured", "of broker 1: no response", "of 100 of 100 partitions",
			"broker 2  not measured",
		}},
	} {
		m := sampleTwoBrokers(t, x.change, x.size)
		var b strings.Builder
		if err := newResult(m, Options{}).print(&cli.Env{Stdout: &b}); err != nil || m.IsUncertain != x.isUncertain {
			t.Errorf("%s: %v, uncertain: %v", name, err, m.IsUncertain)
		}
		for _, want := range x.want {
			if !strings.Contains(b.String(), want) || strings.Contains(b.String(), "NaN") {
				t.Errorf("%s: want %q in\n%s", name, want, &b)
			}
		}
	}
}

func TestReadsNeedEveryBroker(t *testing.T) {
	report := traffic.Report{NowMs: 2000, Topics: []traffic.TopicBytes{{Topic: "t", Read: 10}}}
	l := load.Load{Reports: map[int32]traffic.Report{1: report, 2: report}}
	var whole, partial measurement
	whole.setReads(l)
	l.Unmeasured = []load.Unmeasured{{Broker: 3, Cause: load.ErrNoReport}}
	partial.setReads(l)
	if whole.Reads["t"] != 10 || partial.Reads != nil || len(partial.gaps) != 1 {
		t.Error(whole.Reads, partial.Reads, partial.gaps)
	}
}

func TestVotersThatAreDownOrUnknown(t *testing.T) {
	for name, x := range map[string]struct {
		fetchedMs  []int64 // voter 0 leads
		err        error
		down       []int32
		lacksState bool
	}{
		"all fetch":    {fetchedMs: []int64{90_000, 89_500, 88_000}},
		"two are down": {fetchedMs: []int64{90_000, 60_000, -1}, down: []int32{1, 2}},
		"no times":     {fetchedMs: []int64{-1, -1, -1}},
		"ZooKeeper":    {err: kerr.UnsupportedVersion},
		"no response":  {err: context.DeadlineExceeded, lacksState: true},
	} {
		var quorum kmsg.DescribeQuorumResponseTopicPartition
		for id, ms := range x.fetchedMs {
			voter := kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: int32(id), LastFetchTimestamp: ms}
			quorum.CurrentVoters = append(quorum.CurrentVoters, voter)
		}
		var m measurement
		m.setVoters(quorum, x.err)
		if !slices.Equal(m.DownVoters, x.down) || m.LacksState != x.lacksState {
			t.Errorf("%s: %+v", name, m)
		}
	}
}

func TestRemovalNamesItsConditions(t *testing.T) {
	r := &result{m: &measurement{}}
	r.Need.Removable, r.m.Voters = 4, []int32{1}
	r.Topics = []sizing.TopicUsage{{Topic: "__consumer_offsets", Limit: sizing.ByCompaction}}
	r.Topics[0].Rate = 1
	if got := r.describeRemoval(); got != " Broker 4 could be emptied and removed." {
		t.Error(got)
	}
	r.Topics[0].Topic, r.o.Capacity, r.m.Voters = "users", 4e12, []int32{4}
	const want = "if each broker has 4 TB and the compacted topics do not grow and its controller stays"
	if got := r.describeRemoval(); !strings.Contains(got, want) {
		t.Error(got)
	}
	r.m.Voters = nil
	if got := r.describeRemoval(); !strings.Contains(got, "runs no controller") {
		t.Error(got)
	}
}

func TestRetentionOnTheBrokersDisks(t *testing.T) {
	const tiered = "remote.storage.enable=true "
	for settings, wantMs := range map[string]int64{
		"local.retention.ms=5":                                       100,
		"cleanup.policy=compact":                                     -1,
		"cleanup.policy=compact,delete":                              100,
		tiered + "local.retention.ms=5":                              5,
		tiered + "local.retention.ms=-2":                             100,
		tiered + "local.retention.ms=5 remote.log.copy.disable=true": 100,
	} {
		values := client.ConfigValues{"cleanup.policy": "delete", "retention.ms": "100"}
		for setting := range strings.FieldsSeq(settings) {
			key, value, _ := strings.Cut(setting, "=")
			values[key] = value
		}
		if r := parseTopic("t", values, 0).Retention; r.Ms != wantMs || r.Bytes != -1 {
			t.Errorf("%s: %+v", settings, r)
		}
	}
}
