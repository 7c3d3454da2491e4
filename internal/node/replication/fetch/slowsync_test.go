package fetch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage/storagetest"
)

func TestSlowSyncsEnlargeTheFetchesOfAHeavyPartition(t *testing.T) {
	const floor = 8 << 10 // takes 8 ms on the link
	for name, c := range map[string]struct {
		sync    time.Duration
		mayGrow bool
		want    int32
	}{
		"slow syncs":       {50 * time.Millisecond, true, slowSyncFactor * floor},
		"a slower link":    {time.Millisecond, true, floor},
		"the limit is set": {50 * time.Millisecond, false, floor},
	} {
		t.Run(name, func(t *testing.T) {
			follow(t, func(t *testing.T, e *env, l *fakeLeader) {
				leader := &distantLeader{fakeLeader: l}
				e.connect = func(int32, string) Peer { return leader }
				e.o.Fetch.PartitionMax, e.o.Fetch.PartitionMaxGrows = floor, c.mayGrow
				o := storagetest.Options("a", 0)
				o.Config.FlushMessages = 1
				syncer := &partition.Syncer{Delay: func() { time.Sleep(c.sync) }} // synctest's clock
				log := storagetest.Open(t, o)
				e.replicas[0] = partitiontest.New(t, log, partition.Options{TopicID: t1, Syncer: syncer})
				l.produce(slices.Repeat([]string{strings.Repeat("v", 930)}, 400)...)
				e.replay(topic("a", t1), part(t1, 0, 2, 3, 2, 1))
				time.Sleep(time.Minute) // synctest's clock
				leader.mu.Lock()
				defer leader.mu.Unlock()
				if end := e.get(t1, 0).Log().LogEnd(); end != 400 || leader.largest != c.want {
					t.Errorf("copied %d records, and asked for up to %d bytes, want %d", end, leader.largest, c.want)
				}
			})
		})
	}
}
