package groups

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/base/limit"
	"weir/internal/config"
	"weir/internal/protocol/batch"
	"weir/internal/storage/checkpoint"
)

const day = 24 * time.Hour

// keeper is a coordinator with a limit, and the retention that some properties give it.
type keeper struct {
	*rig
	pool *limit.Pool
}

func inKeeper(t *testing.T, properties string, f func(k keeper)) {
	inRig(t, func(r *rig) {
		s, _, err := config.Load("s.properties", []byte(properties), nil)
		if err != nil {
			t.Fatal(err)
		}
		o, err := Options{}.WithSettings(s, nil)
		if err != nil {
			t.Fatal(err)
		}
		pool := limit.NewPool(nil, limit.Spec{Max: testLimit})
		r.reconfigure(func(own *Options) {
			own.Pool = pool
			own.Config.Retention, own.Config.ShortageRetention = o.Config.Retention, o.Config.ShortageRetention
		})
		f(keeper{r, pool})
	})
}

// storeGroups stores groups of some age that take about a percentage of the limit.
func (k keeper) storeGroups(prefix string, percent int, age time.Duration) {
	const groupsAtLimit = 325
	for i := range max(groupsAtLimit*percent/100, 1) {
		o := offsetOf(fmt.Sprint(prefix, i), "t", 0, 7)
		o.Offset.Value.CommitMs = time.Now().Add(-age).UnixMilli()
		k.stored(batch.NewOptions(), o)
	}
}

// create has a client create a group.
func (k keeper) create(id string) error {
	ctx := limit.WithClient(k.ctx, limit.Client{ID: "app"})
	return kerr.ErrorForCode(creators["offsets"](ctx, k.groups, id))
}

func (k keeper) mustCreate(id string) {
	k.Helper()
	if err := k.create(id); err != nil {
		k.Fatalf("group %s: %v", id, err)
	}
}

// wantKept checks the first group of each prefix.
func (k keeper) wantKept(want bool, prefixes ...string) {
	k.Helper()
	for _, prefix := range prefixes {
		if got := k.state().Offset(prefix+"0", checkpoint.TopicPartition{Topic: "t"}) != nil; got != want {
			k.Errorf("%s is kept: %t, with %d of %d bytes in use", prefix, got, k.pool.Used(), testLimit)
		}
	}
}

func TestOffsetsStayUnlessTheOperatorSetsARetention(t *testing.T) {
	for properties, want := range map[string]bool{"": true, "offsets.retention.minutes=10080": false} {
		inKeeper(t, properties, func(k keeper) {
			k.storeGroups("idle", 75, 3650*day)
			k.lead(1)
			k.mustCreate("new")
			pass(time.Hour)
			k.wantKept(want, "idle")
		})
	}
}

func TestOldestOffsetsMakeRoom(t *testing.T) {
	inKeeper(t, "", func(k keeper) {
		k.storeGroups("ancient", 5, 400*day)
		k.storeGroups("old", 20, 100*day)
		k.storeGroups("resting", 60, 8*day)
		k.lead(1)
		pass(time.Hour)
		k.wantKept(true, "ancient") // no client has needed room
		k.mustCreate("new")
		pass(time.Hour)
		k.wantKept(false, "ancient", "old")
		k.wantKept(true, "resting")
		k.wantLogged("committed offsets have expired", "group=old0 ", "setting=weir.groups.max.bytes")

		k.pool.Add(testLimit / 100 * 15) // the shortage has ended, and this begins none
		k.mustCreate("newer")
		pass(time.Hour)
		k.wantKept(true, "resting")
	})
}

func TestShortageTakesOnlyWhatKafkaWould(t *testing.T) {
	inKeeper(t, "", func(k keeper) {
		k.storeGroups("overdue", 0, 7*day+time.Minute)
		k.storeGroups("fresh", 95, 6*day+time.Hour)
		k.lead(1)
		k.mustCreate("new")
		pass(10 * time.Second)
		k.wantKept(false, "overdue")
		pass(22 * time.Hour)
		k.wantKept(true, "fresh")
		k.wantLogged("committed offsets expire soon", "setting=weir.groups.max.bytes")
		pass(2 * time.Hour)
		k.wantKept(false, "fresh")
	})
}

func TestPassingMaximumAgeWarnsNobody(t *testing.T) {
	inKeeper(t, "", func(k keeper) {
		k.storeGroups("old", 85, 100*day)
		k.storeGroups("spared", 0, 56*day-time.Hour)
		k.lead(1)
		k.mustCreate("new")
		pass(time.Hour)
		k.wantKept(true, "spared")
		if strings.Contains(k.text.String(), "expire soon") {
			t.Error("a group was warned")
		}
	})
}

func TestChosenRetentionOutlastsAShortage(t *testing.T) {
	for _, minutes := range []string{"2147483647", "43200"} {
		inKeeper(t, "offsets.retention.minutes="+minutes, func(k keeper) {
			k.storeGroups("resting", 95, 20*day)
			k.lead(1)
			k.mustCreate("new")
			pass(time.Hour)
			k.wantKept(true, "resting")
		})
	}
}

func TestNewCoordinatorMakesRoomToo(t *testing.T) {
	inKeeper(t, "", func(k keeper) {
		k.pool.Add(testLimit / 100 * 85)
		k.lead(1)
		k.mustCreate("new")
		k.follow()
		k.storeGroups("overdue", 5, 8*day)
		k.lead(1)
		pass(10 * time.Second)
		k.wantKept(false, "overdue")
	})
}

// Apache Kafka would hold a week of these groups, which is about half of the limit.
func TestThrowAwayGroupsAreNeverRefused(t *testing.T) {
	inKeeper(t, "", func(k keeper) {
		k.lead(1)
		for i := range 1000 {
			k.mustCreate(fmt.Sprint("job", i))
			pass(time.Hour)
			if k.pool.IsAbove(scarcePercent + 1) {
				t.Fatalf("%d bytes are in use", k.pool.Used())
			}
		}
	})
}

func TestShortageBeginsAboveEightyPercentAndEndsAtSeventy(t *testing.T) {
	for _, x := range []struct {
		before, after int64 // percent of the limit
		expires       bool
	}{{78, 78, false}, {82, 72, true}, {82, 68, false}} {
		inKeeper(t, "", func(k keeper) {
			k.storeGroups("overdue", 0, 8*day)
			k.lead(1)
			pass(time.Second)
			k.pool.Add(testLimit*x.before/100 - k.pool.Used())
			k.mustCreate("new")
			pass(time.Second)
			k.pool.Add(testLimit*x.after/100 - k.pool.Used())
			pass(time.Minute)
			k.wantKept(!x.expires, "overdue")
		})
	}
}

func TestMaximumAgeIsHalvedEachSecond(t *testing.T) {
	inKeeper(t, "", func(k keeper) {
		var names []string
		for weeks := time.Duration(256); weeks > 0; weeks /= 2 {
			names = append(names, fmt.Sprintf("%d weeks ", weeks))
			k.storeGroups(names[len(names)-1], 0, weeks*7*day)
		}
		k.pool.Add(testLimit / 100 * 85)
		k.lead(1)
		k.mustCreate("new")
		pass(time.Second / 2)
		for i := range names {
			k.wantKept(false, names[i])
			k.wantKept(true, names[i+1:]...)
			k.mustCreate(fmt.Sprint("new", i)) // it must not begin the shortage again
			pass(time.Second)
		}
	})
}

func TestCommitThatNeedsNoMemoryBeginsNoShortage(t *testing.T) {
	inKeeper(t, "", func(k keeper) {
		k.storeGroups("overdue", 0, 8*day)
		k.lead(1)
		k.mustCreate("running")
		k.pool.Add(testLimit / 100 * 85)
		k.mustCreate("running")
		pass(time.Minute)
		k.wantKept(true, "overdue")
	})
}
