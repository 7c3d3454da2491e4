package capture

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

func (r *rig) wait(d time.Duration) { clock.Sleep(r.Context(), r.o.Clock, d) }

// compactFirst leaves a backup that has a record which the cluster has removed.
func (r *rig) compactFirst() {
	r.a.configs["cleanup.policy"] = "compact"
	r.backUp("a=abcd")
	r.a.write("A")
	r.a.remove(0, 1)
	r.backUp("a=abcdA")
}

func TestRemovedRecordsLeave(t *testing.T) {
	runCase(t, "after compaction", func(r *rig) {
		r.o.Keep = time.Hour
		r.compactFirst()
		r.wait(59 * time.Minute)
		r.backUp("a=abcdA")
		r.wait(31 * time.Minute)
		for range 3 {
			r.backUp("a=bcdA")
			r.expect("an unchanged partition keeps its series", r.firstLog().Run, 4)
			r.wait(2 * time.Hour)
		}
	})
	runCase(t, "not while all points are kept", func(r *rig) {
		r.compactFirst()
		r.wait(1000 * time.Hour)
		r.backUp("a=abcdA")
	})
	runCase(t, "a failed renewal does not hold up new records", func(r *rig) {
		r.o.Keep = time.Hour
		r.compactFirst()
		r.wait(2 * time.Hour)
		r.a.batches[0][len(r.a.batches[0])-1]++
		for i := range 6 {
			r.a.write("e")
			r.backUp("a=abcdA" + strings.Repeat("e", i+1))
			r.expect("reports an attempt", len(r.last.Point.Omissions) > 0, i == 0)
		}
		r.a.batches[0][len(r.a.batches[0])-1]--
		r.wait(time.Hour)
		r.backUp("a=bcdAeeeeee")
	})
	runCase(t, "a renewal is not repeated while new records fail too", func(r *rig) {
		r.o.Keep = time.Hour
		r.compactFirst()
		r.wait(2 * time.Hour)
		r.a.write("e")
		last := r.a.batches[len(r.a.batches)-1]
		last[len(last)-1]++
		for i := range 3 {
			r.backUp("a=abcdA", "a-0")
			r.expect("reports an attempt", len(r.last.Point.Omissions) > 0, i == 0)
		}
	})
	for fetchBytes, run := range map[int32]int{400: 1, 1 << 20: 3} {
		runCase(t, "after a trim", func(r *rig) {
			r.o.Keep = time.Hour
			r.o.FetchBytes = fetchBytes
			r.backUp("a=abcd")
			r.a.start = 3
			r.backUp("a=d")
			r.wait(90 * time.Minute)
			r.backUp("a=d")
			r.expect("stored bytes", r.firstLog().Bytes(), len(r.a.batches[3]))
			r.expect("series", r.firstLog().Run, run)
		})
	}
}

func TestSmallChunks(t *testing.T) {
	runCase(t, "runs merge them without fetching again", func(r *rig) {
		r.o.Keep = time.Minute
		for i := range 17 {
			r.a.write("x")
			r.backUp("a=abcd" + strings.Repeat("x", i+1))
			r.wait(time.Hour)
		}
		r.expect("series and chunks", []int64{r.firstLog().Run, r.firstLog().Next}, "[1 2]")
	})
	runCase(t, "unmerged ones are replaced", func(r *rig) {
		r.o.FetchBytes = 1
		r.a.write(strings.Repeat("x", 40))
		r.check(r.tryBackup(r.Context()))
		r.o.FetchBytes = 0
		r.o.Keep = time.Hour
		r.backUp("a=abcd" + strings.Repeat("x", 40))
		r.expect("chunks", r.firstLog().Next, 1)
	})
	runCase(t, "a damaged one is not merged", func(r *rig) {
		for range 3 {
			r.check(r.tryBackup(r.Context()))
			r.a.write("x")
		}
		r.check(store.NewDirectory(r.files, "/b").List(r.Context(), "logs/", func(o store.Object) error {
			return r.files.FlipBit("/b/"+o.Key, o.Size-1, 0)
		}))
		r.backUp("a=abcdxxx")
		r.expect("notes", len(r.last.Notes), 1)
	})
}

func TestReports(t *testing.T) {
	runCase(t, "records that no run saw", func(r *rig) {
		r.a.start = 1
		r.backUp("a=bcd")
		r.expect("omissions", r.last.Point.Omissions, "[]")
		r.a.write("e")
		r.a.start = 4
		r.backUp("a=e")
		r.expect("omissions", r.last.Point.Omissions, "[]")
		r.a.write("fgh")
		r.a.start = 7
		r.backUp("a=h")
		r.expect("omissions", r.last.Point.Omissions,
			"[Records were deleted before this run could copy them: a-0 (offsets 5 to 6).]")
	})
	runCase(t, "not those from before a topic was selected", func(r *rig) {
		r.create("b", "xy").start = 1
		r.o.Exclude = regexp.MustCompile("b")
		r.backUp("a=abcd")
		r.o.Exclude = nil
		r.backUp("a=abcd b=y")
		r.expect("omissions", r.last.Point.Omissions, "[]")
	})
	runCase(t, "a fault belongs to its topic", func(r *rig) {
		r.create("b", "x").fetchCode = kerr.TopicAuthorizationFailed.Code
		r.backUp("a=abcd b=", "b-0")
		p := r.last.Point
		r.expect("faults of a", p.ListFaults(&p.Topics[0]), "[]")
		r.expect("faults of b", p.ListFaults(&p.Topics[1]), p.Faults)
	})
}

func TestRateHoldsAfterRetentionOvertakesTheCopy(t *testing.T) {
	runCase(t, "one record each second", func(r *rig) {
		r.o.BytesPerSecond = int64(len(r.a.batches[0]))
		r.afterCall(kmsg.OffsetFetch, 1, func() {
			r.a.write("xx")
			r.a.start = r.a.end
			r.afterCall(kmsg.OffsetFetch, 2, func() { r.a.write(strings.Repeat("y", 100)) })
		})
		began := time.Now()
		var lead time.Duration
		r.o.OnProgress = func(bytes int64) {
			lead = max(lead, time.Duration(bytes/r.o.BytesPerSecond)*time.Second-time.Since(began))
		}
		r.backUp("a=" + strings.Repeat("y", 100))
		r.expect("the burst is limited", lead <= maxBurst+2*time.Second, true)
		r.expect("the average holds", time.Since(began) >= 104*time.Second, true)
	})
}

func TestPrepareRetention(t *testing.T) {
	runCase(t, "restores and selected topics", func(r *rig) {
		r.create("b", "x")
		r.o.Exclude = regexp.MustCompile("b")
		var rows []configRow
		for name, source := range map[string]string{"restore": meaning.BackupSourcePrefix + "7-ab", "dr": "8-ab"} {
			link := mirror.Link{Name: name, Counter: 1, SourceClusterID: source, Topics: "x"}
			for _, edit := range link.Edits() {
				rows = append(rows, configRow{Name: edit.Key, Value: edit.Value})
			}
		}
		var code int16
		r.after = func(_ string, res kmsg.Response) {
			if res, ok := res.(*kmsg.DescribeConfigsResponse); ok {
				res.Resources[0].Configs = rows
				res.Resources[0].ErrorCode = code
			}
		}
		r.connect()
		defer r.o.Client.Close()
		rule, err := PrepareRetention(r.Context(), r.o, true)
		r.check(err)
		r.expect("restoring", rule.Restoring, "[{7 7}]")
		r.expect("wanted", rule.Wanted, map[uuid.UUID]bool{r.a.id: true})
		code = kerr.UnknownServerError.Code
		_, err = PrepareRetention(r.Context(), r.o, false)
		r.expect("an unknown state is an error", err != nil, true)
	})
	runCase(t, "a silent broker may know more topics", func(r *rig) {
		r.after = func(broker string, res kmsg.Response) {
			if res, ok := res.(*kmsg.MetadataResponse); ok && broker == "b2:1" && len(res.Topics) > 0 {
				res.Brokers = nil
			}
		}
		r.connect()
		defer r.o.Client.Close()
		rule, err := PrepareRetention(r.Context(), r.o, true)
		r.check(err)
		r.expect("no topic counts as unwanted", rule.Wanted == nil, true)
	})
}
