package txnruntime

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/limit"
	"weir/internal/node/coordinator/txn"
)

func TestAClientThatLeaksTransactionalIDsIsRefusedAlone(t *testing.T) {
	inRig(t, func(r *rig) {
		const most = 32 << 10
		pool := limit.NewPool(nil, limit.Spec{Max: most})
		r.c.o.Pool = pool
		r.lead(1)
		as := func(id string) { r.ctx = limit.WithClient(r.ctx, limit.Client{ID: id}) }
		as("leaky")
		var err *kerr.Error
		for i := 0; err == nil && i < 1000; i++ {
			_, err = r.init(fmt.Sprint(i), txn.NoIdentity())
		}
		if used := pool.Used(); err != kerr.CoordinatorLoadInProgress || used < most || used > most+most/64 {
			r.Fatalf("%v at %d bytes", err, used)
		}
		if _, err := r.c.End(r.ctx, "0", r.begun("0"), true, 2); err != nil {
			r.Fatalf("an id that exists: %v", err)
		}
		as("bystander")
		r.begun("other")
		synctest.Wait()

		used := pool.Used()
		if r.lead(1); pool.Used() != used {
			r.Errorf("%d bytes were counted, and %d after a load", used, pool.Used())
		}
		time.Sleep(26 * time.Hour)
		if synctest.Wait(); pool.Used() != 0 || pool.Lent() != 0 {
			r.Errorf("after the expiry, %d is used and %d lent", pool.Used(), pool.Lent())
		}
	})
}

func TestTransactionsRunAfterAnUpgradeFarAboveTheLimit(t *testing.T) {
	inRig(t, func(r *rig) {
		const most = 32 << 10
		r.c.o.Pool = limit.NewPool(nil, limit.Spec{Max: most})
		r.lead(1)
		for i := range 5 * most / 256 { // without a client, nothing is refused
			if _, err := r.init(fmt.Sprint(i), txn.NoIdentity()); err != nil {
				r.Fatal(err)
			}
		}
		r.ctx = limit.WithClient(r.ctx, limit.Client{ID: "bystander"})
		for range 20 { // more than its allowance, unless each transaction returns its loan
			if _, err := r.c.End(r.ctx, "0", r.begun("0"), true, 2); err != nil {
				r.Fatal(err)
			}
			synctest.Wait()
		}
	})
}
