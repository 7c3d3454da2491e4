package topics

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/drain"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	storageMaxAge   = 1500 * time.Millisecond
	drainsHeadStart = 100 * time.Millisecond // of one broker, before the next is asked as well
)

// storage is what the cluster reports beyond metadata. It takes DESCRIBE on the cluster, and pages work without it.
type storage struct {
	sizes map[int32]map[balance.ID]int64 // by broker, of those that responded
	moves admin.Cluster                  // has only the reassignments, and the live brokers with their drains
	err   error                          // why something is missing
}

// loadStorage describes the replicas of one topic, or of all topics if several are given.
func loadStorage(r *web.Request, topics ...*Topic) storage {
	key, brokers := "topics/storage", topics[0].Live
	var only *Topic
	if len(topics) == 1 {
		only = topics[0]
		key += "/" + only.Name
	}
	var drained map[int32]drain.Origin
	var moves []admin.Reassignment
	var movesErr error
	var wg sync.WaitGroup
	wg.Go(func() { drained = loadDrains(r, brokers) }) // apart from the sizes, which wait for a slow broker
	wg.Go(func() { moves, movesErr = loadMoves(r, topics...) })
	s, err := web.Cached(r, key, storageMaxAge, func(ctx context.Context, c *client.Client) (storage, error) {
		ctx, cancel := context.WithTimeout(ctx, refreshWait*3/4)
		defer cancel()
		return readStorage(ctx, c, brokers, only), nil
	})
	wg.Wait()
	s.moves.Reassignments = moves
	s.err = web.Needs(cmp.Or(err, s.err, movesErr), "DESCRIBE on the cluster")
	for _, id := range slices.Sorted(slices.Values(brokers)) {
		s.moves.Brokers = append(s.moves.Brokers, admin.Broker{ID: id, State: admin.Up, Drain: drained[id]})
	}
	return s
}

// loadDrains returns nil if the viewer may not read the drains, or they are not available in time. A drained replica
// then counts as out of sync, which it is.
func loadDrains(r *web.Request, brokers []int32) map[int32]drain.Origin {
	load := func(ctx context.Context, c *client.Client) (admin.Drains, error) {
		ctx, cancel := context.WithTimeout(ctx, refreshWait)
		defer cancel()
		read := func(ctx context.Context, id int32) (admin.Drains, error) {
			return admin.ReadDrains(ctx, c, []int32{id})
		}
		drains, _, err := client.FirstSuccess(ctx, brokers, drainsHeadStart, read)
		return drains, err
	}
	drains, err := web.Cached(r, "topics/drains", storageMaxAge, load)
	if err != nil {
		return nil
	}
	return drains.Drained
}

func readStorage(ctx context.Context, c *client.Client, brokers []int32, only *Topic) storage {
	var topics map[string][]int32
	if only != nil {
		topics = map[string][]int32{}
		for _, p := range only.Partitions {
			topics[only.Name] = append(topics[only.Name], p.ID)
		}
	}
	s := storage{sizes: map[int32]map[balance.ID]int64{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, id := range brokers {
		wg.Go(func() {
			resp, err := admin.ReadLogDirs(ctx, c, id, topics)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case resp == nil:
				s.err = admin.BrokerError{Broker: id, Cause: err}
			case err != nil:
				s.err = err
			default:
				s.sizes[id] = balance.Sizes(resp)
			}
		})
	}
	wg.Wait()
	return s
}

// size returns the bytes of a partition's largest replica, or -1 if no broker reported one.
func (s storage) size(topic string, p Partition) int64 {
	largest := int64(-1)
	for _, id := range p.Replicas {
		if size, ok := s.sizes[id][balance.ID{Topic: topic, Partition: p.ID}]; ok {
			largest = max(largest, size)
		}
	}
	return largest
}

// topicSize returns the bytes of one copy of the partitions whose sizes are known, or -1 if none is.
func (s storage) topicSize(t *Topic) int64 {
	total := int64(-1)
	for _, p := range t.Partitions {
		if size := s.size(t.Name, p); size >= 0 {
			total = max(total, 0) + size
		}
	}
	return total
}

// health takes 0 for an unknown minISR.
func (s storage) health(p Partition, minISR int) admin.Health {
	return s.moves.Health(admin.Topic{MinInSync: minISR}, p)
}

// progress shows how far the partitions' reassignments have come, if any runs.
func (s storage) progress(partitions ...Partition) g.Node {
	var moving int
	var copied, total int64
	for _, p := range partitions {
		id := p.Name()
		move, ok := s.moves.Reassignment(p)
		if ok {
			moving++
		}
		for _, broker := range move.Adding {
			copied, total = copied+s.sizes[broker][id], total+max(0, s.size(p.Topic, p))
		}
	}
	if moving == 0 {
		return nil
	}
	label := ui.Count(moving, "partition") + " left, " + ui.Size(copied) + " of " + ui.Size(total) + " copied"
	return ui.CardWith("Reassignment in progress", ui.ButtonLink(ui.Small, "Show all moves", web.MovesPath),
		ui.Progress(label, copied, total))
}

func (s storage) note() g.Node {
	switch {
	case s.err == nil, errors.Is(s.err, context.DeadlineExceeded) && s.sizes == nil: // still loading
		return nil
	case web.IsDenied(s.err):
		return h.P(h.Class("muted small"), g.Text(
			"Sizes and reassignments need DESCRIBE on the cluster. Without it, a move looks like under-replication."))
	}
	return h.P(h.Class("muted small wrap"), ui.Textf("Sizes and reassignments may be incomplete. %v", s.err))
}

func (t *Topic) isOnline(p Partition, broker int32) bool {
	return slices.Contains(t.Live, broker) && !slices.Contains(p.Offline, broker)
}
