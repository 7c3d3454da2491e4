package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/notice"
	"weir/internal/node/measure/capacity"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/load"
)

const mb = 1_000_000

// grow makes a topic the one that has just taken the space on broker 1's first disk.
func (c *Cluster) grow(topic string) {
	d := c.Brokers[0].Dirs[0]
	f := capacity.Forecast{PeriodMs: 60_000, Growing: []capacity.Growth{{Topic: topic, Size: 100, Grown: 100}}}
	dirs := []capacity.Dir{{Path: d.Path, Total: d.Total, Forecast: f}}
	c.Filling.addForecast(1, load.Forecast{Report: capacity.Report{Dirs: dirs}})
}

func newWriter(id string, perSecond float64) traffic.User {
	return traffic.User{Client: traffic.Client{User: "shop", ID: id}, BytesPerSecond: perSecond}
}

// withRunaway has three disks of 1000 MB. The topic invoices is large and level, and debug grows by 10 MB a second.
func withRunaway(freeMB int64, fullIn time.Duration, changes ...func(*capacity.Forecast)) *Cluster {
	c := healthy()
	c.Topics, c.Disks = nil, map[int32][]balance.Disk{}
	for _, name := range []string{"debug", "invoices"} {
		all := []int32{1, 2, 3}
		c.Topics = append(c.Topics, Topic{
			Name: name, MinInSync: 2, Cleanup: admin.Cleanup{Delete: true, RetentionMs: week, RetentionBytes: -1},
			Partitions: []Partition{{Topic: name, Leader: 1, Replicas: all, InSync: all}},
		})
	}
	f := capacity.Forecast{
		WatchedMs: week, FullInMs: fullIn.Milliseconds(), PeriodMs: 10_000,
		Growing: []capacity.Growth{{Topic: "debug", Size: 200 * mb, Grown: 100 * mb}},
	}
	for _, change := range changes {
		change(&f)
	}
	for i := range c.Brokers {
		b := &c.Brokers[i]
		b.Dirs = []Dir{{Path: "/data", Total: 1000 * mb, Free: freeMB * mb}}
		logs := map[balance.ID]int64{{Topic: "debug"}: 200 * mb, {Topic: "invoices"}: 500 * mb}
		c.Disks[b.ID] = []balance.Disk{{Path: "/data", Free: freeMB * mb, Logs: logs}}
		dirs := []capacity.Dir{{Path: "/data", Total: 1000 * mb, Forecast: f}}
		c.Filling.addForecast(b.ID, load.Forecast{Report: capacity.Report{Dirs: dirs}})
	}
	c.setWriters(newWriter("shipper", 10*mb), newWriter("billing", 100))
	return c
}

func (c *Cluster) setWriters(users ...traffic.User) {
	use := &load.TopicUse{}
	use.Writes.Users = users
	c.Filling.Uses = map[string]*load.TopicUse{"debug": use}
}

func findOnlyDiskFinding(t *testing.T, c *Cluster) Finding {
	t.Helper()
	found := slices.DeleteFunc(Check(c), func(f Finding) bool { return !strings.HasPrefix(f.Title, "the disk") })
	if len(found) != 1 {
		t.Fatalf("%+v", found)
	}
	return found[0]
}

func listCommands(f Finding) (all []string) {
	for _, fix := range f.Cures {
		if fix.Command != "" {
			all = append(all, fix.Command)
		}
	}
	return all
}

const limitShipper = "weir quota set --user=shop --client-id=shipper producer_byte_rate=1000000 " +
	"--bootstrap-server here:9092"

func TestForecastIsOneRiskThatFailsNoHealthCheck(t *testing.T) {
	c := withRunaway(300, 40*time.Minute)
	f := findOnlyDiskFinding(t, c)
	if f.Title != "the disks of brokers 1, 2, 3 will be full in about 40 min" ||
		f.Severity != Risk || f.Unhealthy() {
		t.Errorf("%+v", f)
	}
	want := []string{limitShipper, c.setTopic("debug", fmt.Sprint("retention.bytes=", 200*mb))}
	if got := listCommands(f); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	if risks := c.RisksWithout(1); len(risks) > 0 {
		t.Errorf("stopping a broker: %q", risks)
	}
}

func TestFirstLoadIsOnlyAdvice(t *testing.T) {
	isYoung := func(f *capacity.Forecast) { f.WatchedMs = 30_000 }
	for freeMB, want := range map[int64]Severity{300: Advice, 120: Risk, 40: Broken} {
		if f := findOnlyDiskFinding(t, withRunaway(freeMB, time.Minute, isYoung)); f.Severity != want {
			t.Errorf("with %d MB free: %+v", freeMB, f)
		}
	}
}

func TestAdviceForATopicThatWasRefusedHoursAgo(t *testing.T) {
	c := withRunaway(30, 0, func(f *capacity.Forecast) {
		f.Growing[0].StoppedMs = 5 * time.Hour.Milliseconds()
		f.PeriodMs += f.Growing[0].StoppedMs
	})
	c.setWriters(newWriter("shipper", 0))
	f := findOnlyDiskFinding(t, c)
	want := []string{limitShipper, c.setTopic("debug", fmt.Sprint("retention.bytes=", 100*mb))}
	if !strings.Contains(f.Why, "until 5 h ago") || !slices.Equal(listCommands(f)[:2], want) {
		t.Errorf("%+v", f)
	}

	c.setWriters(newWriter("billing", 10_000), newWriter("shipper", 0))
	if first := findOnlyDiskFinding(t, c).Cures[0]; first.Command != "" {
		t.Errorf("a small writer is blamed: %+v", first)
	}
}

func TestRefusedTopicIsPartOfItsDisksFinding(t *testing.T) {
	for dir, want := range map[string]int{"/data": 1, "/undescribed": 2} {
		c := withRunaway(40, 0)
		details := map[string]string{"dir": dir}
		c.addNotices(2, []notice.Notice{{Kind: notice.TopicFillsDisk, Subject: "debug", Count: 9, Details: details}})
		found := slices.DeleteFunc(Check(c), func(f Finding) bool { return !strings.Contains(f.Title, "disk") })
		if len(found) != want || strings.Count(fmt.Sprint(found), "refuses the writes to debug") != 1 {
			t.Errorf("%s: %+v", dir, found)
		}
	}
}

func TestSmallTopicIsNotBlamedForAHiddenOne(t *testing.T) {
	c := withRunaway(10, 0, func(f *capacity.Forecast) { f.Others = capacity.Others{Topics: 1, Grown: 9000 * mb} })
	if fixes := findOnlyDiskFinding(t, c).Cures; strings.Contains(fmt.Sprint(fixes), "debug") {
		t.Errorf("%+v", fixes)
	}
}

func TestNoClaimThatKafkaRefusesRecords(t *testing.T) {
	for _, freeMB := range []int64{10, 120} {
		c := withRunaway(freeMB, 0)
		c.Filling.Forecasts[1] = load.Forecast{Err: load.ErrNoReport}
		if why := fullDisks(c)[0].Why; strings.Contains(why, "no more records") {
			t.Error(why)
		}
	}
}

func TestGrowthWithoutAForecastIsNoFinding(t *testing.T) {
	if found := fullDisks(withRunaway(300, 0)); len(found) > 0 {
		t.Errorf("%+v", found)
	}
}

func TestAdviceConcernsTheGrowingTopicInOrderOfHarm(t *testing.T) {
	for _, c := range []*Cluster{withRunaway(120, 10*time.Second), withRunaway(120, 0), withRunaway(10, 0)} {
		f := findOnlyDiskFinding(t, c)
		text := fmt.Sprint(f)
		if strings.Contains(text, "invoices") || strings.Contains(text, "billing") ||
			!strings.Contains(f.Why, "debug grew by 100 MB (written by shipper of user shop") ||
			!strings.Contains(text, "comes back if a producer creates it automatically") {
			t.Error(text)
		}
		if f.Cures[0].Command != limitShipper || !strings.HasPrefix(f.Cures[1].What, "make room") ||
			slices.ContainsFunc(f.Cures[2:], func(fix Cure) bool {
				return !strings.HasPrefix(fix.Cost, "loses data")
			}) {
			t.Errorf("%+v", f.Cures)
		}
	}
}

func TestDisksWithDifferentCausesGetTheirOwnFindings(t *testing.T) {
	c := withRunaway(300, time.Hour)
	c.Filling.Forecasts[3].Dirs[0].Growing = []capacity.Growth{{Topic: "invoices", Grown: mb}}
	found := fullDisks(c)
	if len(found) != 2 || !strings.Contains(found[0].Title, "brokers 1, 2 will") ||
		!strings.Contains(found[1].Title, "of broker 3 will") {
		t.Errorf("%+v", found)
	}
}

func TestNoDeletionToPasteWithoutEvidence(t *testing.T) {
	unmeasured := withRunaway(10, 0)
	for id := range unmeasured.Filling.Forecasts {
		unmeasured.Filling.Forecasts[id] = load.Forecast{Err: load.ErrNoReport}
	}
	protected := withRunaway(10, 0)
	protected.Policy.Protections = []policy.Protection{{Name: "debug"}}
	for name, x := range map[string]struct {
		c    *Cluster
		says string
	}{
		"unmeasured": {unmeasured, "growth is not measured (it runs Apache Kafka"},
		"protected":  {protected, "debug is protected"},
		"no growth": {
			withRunaway(10, 0, func(f *capacity.Forecast) { f.Growing, f.PeriodMs = nil, 0 }),
			"hardly grown in the 7 d",
		},
		"settled": {
			withRunaway(10, 0, func(f *capacity.Forecast) { f.Growing[0].IsSettled = true }), "no single topic",
		},
		"other files": {
			withRunaway(10, 0, func(f *capacity.Forecast) { f.OtherFiles = 600 * mb }), "find the other files",
		},
		"one of many": {
			withRunaway(10, 0, func(f *capacity.Forecast) { f.Others = capacity.Others{Topics: 50, Grown: 900 * mb} }),
			"other topics by 900 MB",
		},
		"hidden": {withRunaway(10, 0, func(f *capacity.Forecast) {
			f.Growing, f.Others = nil, capacity.Others{Topics: 1, Grown: mb}
		}), "may not describe"},
	} {
		found := fullDisks(x.c)
		text := fmt.Sprint(found)
		if !strings.Contains(text, x.says) ||
			strings.Contains(text, "weir topic set") || strings.Contains(text, "invoices") {
			t.Errorf("%s: %s", name, text)
		}
	}
}

func TestQuotaOnlyForAWriterThatIsKnownToFillTheDisk(t *testing.T) {
	var crowd []traffic.User
	for i := range 10 {
		crowd = append(crowd, newWriter(fmt.Sprint("app", i), mb))
	}
	for name, x := range map[string]struct {
		writers []traffic.User
		want    bool
	}{
		"the only one, now refused":   {[]traffic.User{newWriter("shipper", 0)}, true},
		"a small one that still fits": {[]traffic.User{newWriter("billing", 100), newWriter("shipper", 0)}, false},
		"a crowd":                     {crowd, false},
		"none":                        {nil, false},
	} {
		c := withRunaway(10, 0)
		c.setWriters(x.writers...)
		first := findOnlyDiskFinding(t, c).Cures[0]
		if x.want && first.Command != limitShipper || !x.want && !strings.Contains(first.What, "writers of debug") {
			t.Errorf("%s: %+v", name, first)
		}
	}
}

func TestFullDiskHasAShortCause(t *testing.T) {
	c := withRunaway(500, 0)
	c.Brokers[2].Dirs[0].Free = 0
	c.Topics[0].Partitions[0].InSync = []int32{1, 2}
	f := findOnlyDiskFinding(t, c)
	_, effects, _ := strings.Cut(f.Why, "Also, ")
	if len(strings.Fields(f.Why)) > 60 || effects == "" || strings.Contains(effects, ": ") || !f.Unhealthy() {
		t.Errorf("%+v", f)
	}
}

func TestNoAdviceOnSequencesWhileADiskIsFull(t *testing.T) {
	details := map[string]string{"error": kerr.OutOfOrderSequenceNumber.Message}
	for freeMB, want := range map[int64]int{10: 1, 40: 3} {
		c := withRunaway(freeMB, 0)
		c.addNotices(1, []notice.Notice{
			{Kind: notice.ProducerStateLost, Subject: "invoices", Count: 50},
			{Kind: notice.ClientError, Subject: "billing", Count: 50, Details: details},
		})
		found := slices.DeleteFunc(Check(c), func(f Finding) bool { return strings.Contains(f.Title, "lead") })
		if len(found) != want {
			t.Errorf("with %d MB free: %+v", freeMB, found)
		}
	}
}
