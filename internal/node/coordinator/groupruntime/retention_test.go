package groupruntime

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/checkpoint"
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
			own.Config.Retention = o.Config.Retention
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

func TestLeakedGroupsAreRefusedAndTakeNoOffsets(t *testing.T) {
	inKeeper(t, "", func(k keeper) {
		k.storeGroups("monthly", 5, 3650*day)
		k.lead(1)
		refused := 0
		for i := range 1000 {
			err := k.create(fmt.Sprint("leaked", i))
			if err != nil {
				refused++
			}
		}
		pass(time.Hour)
		k.wantKept(true, "monthly")
		if refused == 0 {
			t.Errorf("no group was refused, with %d bytes in use", k.pool.Used())
		}
	})
}
