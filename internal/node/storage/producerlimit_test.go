package storage

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/common/base/limit"
	"weir/internal/common/base/rng"
	"weir/internal/node/storage/producer"
)

// Each producer writes one batch at most, so the test knows how many verifications are pending.
func TestCountOfProducerIDsDoesNotDrift(t *testing.T) {
	for seed := range uint64(10) {
		random, pool, e := rng.New(seed), limit.NewPool(nil, limit.Spec{Max: 8}), newEnv(t, nil)
		e.producerIDs = pool
		e.reopen(true)
		var pending int
		for id := int64(1); id <= 200; id++ {
			client := func() limit.Client { return limit.Client{Address: fmt.Sprint(id % 3)} }
			admitted := e.log.Producers().ReserveID(client, id-1) == nil
			var err error
			switch k := random.IntN(40); {
			case k == 0:
				e.clock.Advance(time.Second)
				e.log.Producers().Expire(e.clock.Now(), 1)
				if pending = 0; pool.Lent() != 0 {
					t.Fatalf("seed %d: %d is lent to expired producers", seed, pool.Lent())
				}
			case k == 1:
				_, err = e.log.Truncate(int64(random.IntN(int(e.log.LogEnd()) + 1)))
			case k == 2:
				err = e.log.RestartAt(e.log.LogEnd() + 1)
				e.checkpoint()
			case k == 3:
				pending = 0
				e.reopen(random.IntN(2) == 0)
			case k < 10: // never refused
				b := build(spec{id: id, at: e.log.LogEnd()})
				_, err = e.log.Append(b, Append{Origin: producer.OriginReplication})
			case !admitted:
			case k < 15:
				pending++
				_, err = e.log.Producers().StartVerification(id-1, 0, 0, false)
			default:
				e.append(spec{id: id})
			}
			if want := int64(e.log.Producers().Count() + pending); err != nil || pool.Used() != want {
				t.Fatalf("seed %d, step %d: counted %d of %d, %v", seed, id, pool.Used(), want, err)
			}
		}
		if err := e.log.Delete(); err != nil || pool.Used() != 0 || pool.Lent() != 0 || !pool.HasFilled() {
			t.Fatalf("seed %d: after the deletion, %d is used and %d lent, %v", seed, pool.Used(), pool.Lent(), err)
		}
	}
}

func TestACopyThatSucceedsAClosedLogIsCounted(t *testing.T) {
	pool, source, copied := limit.NewPool(nil, limit.Spec{Max: 8}), newEnv(t, nil), newEnv(t, nil)
	for _, e := range []*env{source, copied} {
		e.producerIDs = pool
		e.reopen(true)
		e.append(spec{id: 1})
	}
	source.log.Abandon()
	copied.log.Succeed(source.log)
	if copied.append(spec{id: 2}); pool.Used() != 2 {
		t.Errorf("counted %d of 2", pool.Used())
	}
}

func TestAKnownProducerIsAdmittedWithoutNamingItsClient(t *testing.T) {
	e := newEnv(t, nil)
	e.producerIDs = limit.NewPool(nil, limit.Spec{Max: 1})
	e.reopen(true)
	e.append(spec{id: 1})
	for id, want := range []bool{false, true} { // the batch's producer id is 0
		named := false
		err := e.log.Producers().ReserveID(func() limit.Client { named = true; return limit.Client{} }, int64(id))
		if err != nil || named != want {
			t.Errorf("producer %d: named %v, %v", id, named, err)
		}
	}
}
