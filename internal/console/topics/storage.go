package topics

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/metadata/balance"
	"weir/internal/tool/client"
	"weir/internal/tool/console/ui"
	"weir/internal/tool/console/web"
)

const storageMaxAge = 1500 * time.Millisecond

// storage is what the cluster reports beyond metadata. It takes DESCRIBE on the cluster, and pages work without it.
type storage struct {
	sizes  map[int32]map[balance.ID]int64 // by broker, of those that responded
	adding map[balance.ID][]int32         // has every partition that is being reassigned
	err    error                          // why something is missing
}

// loadStorage describes the topic's replicas, or all for nil.
func loadStorage(r *web.Request, brokers []int32, only *Topic) storage {
	key := "topics/storage"
	if only != nil {
		key += "/" + only.Name
	}
	s, err := web.Cached(r, key, storageMaxAge, func(ctx context.Context, c *client.Client) (storage, error) {
		ctx, cancel := context.WithTimeout(ctx, refreshWait*3/4)
		defer cancel()
		return readStorage(ctx, c, brokers, only), nil
	})
	s.err = web.Needs(cmp.Or(err, s.err), "DESCRIBE on the cluster")
	return s
}

func readStorage(ctx context.Context, c *client.Client, brokers []int32, only *Topic) storage {
	var topics []kmsg.DescribeLogDirsRequestTopic
	if only != nil {
		topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: only.Name}}
		for _, p := range only.Partitions {
			topics[0].Partitions = append(topics[0].Partitions, p.Partition)
		}
	}
	s := storage{sizes: map[int32]map[balance.ID]int64{}, adding: map[balance.ID][]int32{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, id := range brokers {
		wg.Go(func() {
			resp, err := client.AskNode[*kmsg.DescribeLogDirsResponse](ctx, c, "describeLogDirs", id, &kmsg.DescribeLogDirsRequest{Topics: topics})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				s.err = BrokerError{id, err}
			case resp.ErrorCode != 0:
				s.err = client.Refused(resp.ErrorCode, nil)
			default:
				s.sizes[id] = balance.Sizes(resp)
			}
		})
	}
	moving, err := c.Reassignments(ctx, nil)
	for _, t := range moving {
		for _, p := range t.Partitions {
			s.adding[balance.ID{Topic: t.Topic, Partition: p.Partition}] = p.AddingReplicas
		}
	}
	wg.Wait()
	s.err = cmp.Or(s.err, err)
	return s
}

// size returns the bytes of a partition's largest replica, or -1 if no broker reported one.
func (s storage) size(topic string, p Partition) int64 {
	largest := int64(-1)
	for _, id := range p.Replicas {
		if size, ok := s.sizes[id][balance.ID{Topic: topic, Partition: p.Partition}]; ok {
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

func (s storage) health(topic string, p Partition, minISR int) health {
	adding, moving := s.adding[balance.ID{Topic: topic, Partition: p.Partition}]
	return healthOf(p, minISR, adding, moving)
}

// progress shows how far the topic's reassignments have come, if any runs.
func (s storage) progress(t *Topic) g.Node {
	var moving int
	var copied, total int64
	for _, p := range t.Partitions {
		id := balance.ID{Topic: t.Name, Partition: p.Partition}
		adding, ok := s.adding[id]
		if ok {
			moving++
		}
		for _, broker := range adding {
			copied, total = copied+s.sizes[broker][id], total+max(0, s.size(t.Name, p))
		}
	}
	if moving == 0 {
		return nil
	}
	label := ui.Count(moving, "partition") + " left, " + ui.Size(copied) + " of " + ui.Size(total) + " copied"
	return ui.Card("Reassignment in progress", ui.Progress(label, copied, total))
}

func (s storage) note() g.Node {
	switch {
	case s.err == nil, errors.Is(s.err, context.DeadlineExceeded) && s.sizes == nil: // still loading
		return nil
	case web.IsDenied(s.err):
		return h.P(h.Class("muted small"), g.Text("Sizes and reassignments need DESCRIBE on the cluster."))
	}
	return h.P(h.Class("muted small wrap"), ui.Textf("Sizes and reassignments may be incomplete. %v", s.err))
}

func (t *Topic) isOnline(p Partition, broker int32) bool {
	return slices.Contains(t.Live, broker) && !slices.Contains(p.OfflineReplicas, broker)
}
