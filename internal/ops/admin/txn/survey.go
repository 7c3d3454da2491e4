// Package txn lists transactions, finds those that hang, and ends them.
package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// Ongoing is the state of a transaction whose outcome is not decided yet.
const Ongoing = "Ongoing"

var openStates = []string{Ongoing, "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}

// Open is a transaction that its coordinator has not completed.
type Open struct {
	ID         string
	State      string
	ProducerID int64
	Epoch      int16
	Started    time.Time
	Timeout    time.Duration
	Partitions []client.Partition
}

// ListOpen returns the open transactions, oldest first. With an error it still returns those that it could read.
func ListOpen(ctx context.Context, c *client.Client, timeout time.Duration) ([]Open, error) {
	req := kmsg.NewPtrListTransactionsRequest()
	req.DurationFilterMillis, req.StateFilters = -1, openStates
	listCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found, incomplete := List(listCtx, c, req)
	var ids []string
	for _, l := range found {
		ids = append(ids, l.TransactionalID)
	}
	open, err := DescribeOpen(ctx, c, slices.Compact(ids)...)
	return open, cmp.Or(err, incomplete)
}

// DescribeOpen returns the open transactions of the given transactional ids, oldest first.
func DescribeOpen(ctx context.Context, c *client.Client, ids ...string) ([]Open, error) {
	states, err := Describe(ctx, c, ids)
	var out []Open
	for id, s := range states {
		if !slices.Contains(openStates, s.State) {
			continue
		}
		o := Open{
			ID: id, State: s.State, ProducerID: s.ProducerID, Epoch: s.ProducerEpoch,
			Started: time.UnixMilli(s.StartTimestamp), Timeout: time.Duration(s.TimeoutMillis) * time.Millisecond,
		}
		for _, t := range s.Topics {
			for _, n := range t.Partitions {
				o.Partitions = append(o.Partitions, client.Partition{Topic: t.Topic, Partition: n})
			}
		}
		slices.SortFunc(o.Partitions, client.Partition.Compare)
		out = append(out, o)
	}
	slices.SortFunc(out, func(a, b Open) int { return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.ID, b.ID)) })
	return out, err
}

// ScanHanging looks for hanging transactions on the leaders of all partitions. With an error it still returns what it has found.
// It leaves out the topics for which skip returns true.
func ScanHanging(ctx context.Context, c *client.Client, skip func(topic string) bool) ([]Hanging, error) {
	led, err := leaders(ctx, c)
	if err != nil {
		return nil, err
	}
	for id := range led {
		led[id] = slices.DeleteFunc(led[id], func(p client.Partition) bool { return skip(p.Topic) })
		if len(led[id]) == 0 {
			delete(led, id)
		}
	}
	brokers := slices.Sorted(maps.Keys(led))
	found, errs := make([][]Hanging, len(brokers)), make([]error, len(brokers))
	var wg sync.WaitGroup
	for i, id := range brokers {
		if id < 0 {
			errs[i] = fmt.Errorf("%s has no leader", led[id][0])
			continue
		}
		wg.Go(func() { found[i], errs[i] = FindHanging(ctx, c, id, led[id], DefaultMaxTimeout) })
	}
	wg.Wait()
	hanging := slices.Concat(found...)
	slices.SortStableFunc(hanging, func(a, b Hanging) int { return a.Compare(b.Partition) })
	return hanging, cmp.Or(errs...)
}

// VerifyHanging returns the hanging transaction that starts at an offset, or nil. It fails if a coordinator is down or ACLs
// may hide a transaction: a live one would then look hanging, and aborting one of its partitions would break its atomicity.
func VerifyHanging(ctx context.Context, c *client.Client, at client.Partition, start int64) (*Hanging, error) {
	led, err := leaders(ctx, c)
	if err != nil {
		return nil, err
	}
	for id, ps := range led {
		if id < 0 || !slices.Contains(ps, at) {
			continue
		}
		if err := cmp.Or(c.CheckTopicsVisible(ctx, id), c.CheckTransactionsVisible(ctx, id)); err != nil {
			return nil, err
		}
		found, err := FindHanging(ctx, c, id, []client.Partition{at}, DefaultMaxTimeout)
		if i := slices.IndexFunc(found, func(h Hanging) bool { return h.CurrentTxnStartOffset == start }); i >= 0 {
			return &found[i], nil
		}
		return nil, err
	}
	return nil, admin.Refusef("%s does not exist or has no leader", at)
}

// leaders returns the partitions of each leader, and under -1 those that have none.
func leaders(ctx context.Context, c *client.Client) (map[int32][]client.Partition, error) {
	topics, err := c.AllTopics(ctx, true)
	led := map[int32][]client.Partition{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if *t.Topic == "__transaction_state" && p.Leader < 0 {
				return nil, errors.New("a coordinator is down, and its transactions cannot be told from hanging ones")
			}
			led[p.Leader] = append(led[p.Leader], client.Partition{Topic: *t.Topic, Partition: p.Partition})
		}
	}
	return led, err
}
