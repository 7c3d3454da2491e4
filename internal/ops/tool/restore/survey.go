package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/ops/cli"
)

const (
	// maxPartitions keeps a wrong name in the store from creating millions of empty partitions.
	maxPartitions = 100_000
	parallelReads = 32
)

// survey is what can be restored. It depends only on the store's content and on the chosen topics.
type survey struct {
	topics     []*topic // by name and id; never empty
	losses     []string // gaps and damaged segments
	incomplete int      // segments whose copy or deletion was interrupted
	unused     int      // complete segments that are expired, repeated or of another history
	lastUpload time.Time
}

type topic struct {
	name       string
	id         uuid.UUID
	partitions []*partition
}

type partition struct {
	tier.Partition
	history   // the chosen one
	histories []history
	undecided bool
}

// list returns the segments of the chosen topics.
func list(ctx context.Context, o Options) ([]archive.Listed, error) {
	var listed []archive.Listed
	matched := map[string]bool{}
	err := o.Archive.List(ctx, func(l archive.Listed) error {
		p := l.Segment.Partition
		matches := func(choice string) bool {
			matched[choice] = matched[choice] || choice == p.Topic || choice == p.TopicID.String()
			return choice == p.Topic || choice == p.TopicID.String()
		}
		included, excluded := len(o.Topics) == 0, config.IsStateTopic(p.Topic) || p.Topic == tier.MetadataTopic || p.Topic == "__cluster_metadata"
		for _, choice := range o.Topics {
			included = matches(choice) || included
		}
		for _, choice := range o.Exclude {
			excluded = matches(choice) || excluded
		}
		if included && !excluded {
			listed = append(listed, l)
		}
		return nil
	})
	if err != nil {
		return nil, cli.Failf("cannot list %s: %v", o.Store, err)
	}
	for _, choice := range slices.Concat(o.Topics, o.Exclude) {
		if !matched[choice] {
			return nil, cli.Failf("%s has no topic with the name or id %s", o.Store, choice)
		}
	}
	return listed, nil
}

func newSurvey(ctx context.Context, o Options, listed []archive.Listed) (*survey, error) {
	s := new(survey)
	all := make([]candidate, 0, len(listed))
	for _, l := range listed {
		if l.Modified.After(s.lastUpload) {
			s.lastUpload = l.Modified
		}
		if l.Complete {
			all = append(all, candidate{listed: l})
		} else {
			s.incomplete++
		}
	}
	if len(all) == 0 {
		return nil, cli.Failf("%s has no complete segment to restore; check the prefix and the layout", o.Store)
	}
	err := inParallel(ctx, len(all), func(ctx context.Context, i int) error { return all[i].describe(ctx, o.Archive) })
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(all, func(c candidate) bool { return !c.isDamaged() }) { // most likely the keys are wrong
		return nil, cli.Failf("no segment in %s can be read: %v", o.Store, all[0].damage)
	}
	partitions, err := s.arrange(all)
	if err != nil {
		return nil, err
	}
	byPartition := map[tier.Partition][]*candidate{}
	for i, c := range all {
		byPartition[c.listed.Segment.Partition] = append(byPartition[c.listed.Segment.Partition], &all[i])
	}
	err = inParallel(ctx, len(partitions), func(ctx context.Context, i int) (err error) {
		p := partitions[i]
		if p.histories, err = findHistories(ctx, o.Archive, byPartition[p.Partition]); err != nil {
			return err
		}
		p.choose(o.Histories)
		return markDeleted(ctx, o.Archive, byPartition[p.Partition])
	})
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		s.account(p, byPartition[p.Partition])
	}
	return s, checkChoices(o.Histories, partitions)
}

// markDeleted finds the segments that only seem damaged, because a running cluster has deleted them since the listing.
func markDeleted(ctx context.Context, a *archive.Archive, all []*candidate) error {
	for _, c := range all {
		if errors.Is(c.damage, store.ErrNotFound) {
			complete, err := a.IsComplete(ctx, c.listed.Segment)
			if err != nil {
				return err
			}
			c.deleted = !complete
		}
	}
	return nil
}

func inParallel(ctx context.Context, n int, do func(context.Context, int) error) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(parallelReads)
	for i := 0; i < n && running.Err() == nil; i++ {
		g.Go(func() error { return do(running, i) })
	}
	if err := cmp.Or(g.Wait(), ctx.Err()); err != nil {
		return cli.Failf("cannot read the store: %v", err)
	}
	return nil
}

// arrange makes the topics, each with all partitions up to the highest that has a segment.
func (s *survey) arrange(all []candidate) (partitions []*partition, err error) {
	topics := map[uuid.UUID]*topic{}
	for _, c := range all {
		p := c.listed.Segment.Partition
		t := topics[p.TopicID]
		if t == nil {
			t = &topic{name: p.Topic, id: p.TopicID}
			topics[t.id] = t
		}
		switch {
		case t.name != p.Topic:
			return nil, cli.Failf("%s and %s have the same topic id; check the prefix, or leave one out with --exclude", t.name, p.Topic)
		case config.InvalidTopicName(t.name) != "" || t.id.Reserved() || p.Index >= maxPartitions:
			return nil, cli.Failf("%s with the id %s cannot be a partition; leave its topic out with --exclude", p, t.id)
		}
		for int(p.Index) >= len(t.partitions) {
			t.partitions = append(t.partitions, &partition{Partition: tier.Partition{TopicID: t.id, Topic: t.name, Index: int32(len(t.partitions))}})
		}
	}
	s.topics = slices.SortedFunc(maps.Values(topics), func(a, b *topic) int { return cmp.Or(cmp.Compare(a.name, b.name), a.id.Compare(b.id)) })
	for _, t := range s.topics {
		partitions = append(partitions, t.partitions...)
	}
	return partitions, nil
}

// checkChoices refuses an id that names no history.
func checkChoices(choices []string, partitions []*partition) error {
	known := map[string]bool{newestHistory: true}
	for _, p := range partitions {
		for _, h := range p.histories {
			known[h.name()] = true
		}
	}
	for _, choice := range choices {
		if !known[choice] {
			return cli.Failf("no history has the id %s; run the command without --history to list them", choice)
		}
	}
	return nil
}

func lastEpoch(h epoch.History) int32 {
	last, _ := h.Last()
	return last.Epoch
}

// account notes what a partition lacks or leaves out.
func (s *survey) account(p *partition, all []*candidate) {
	s.unused += len(all) - len(p.segments)
	for _, c := range all {
		if c.isDamaged() && !c.deleted {
			s.losses, s.unused = append(s.losses, fmt.Sprintf("%s: the segment at offset %d is left out: %v", p.Partition, c.listed.Segment.StartOffset, c.damage)), s.unused-1
		}
	}
	next := p.start
	for _, segment := range p.segments {
		if segment.StartOffset > next {
			s.losses = append(s.losses, fmt.Sprintf("%s: offsets %d to %d are missing", p.Partition, next, segment.StartOffset-1))
		}
		next = segment.Agrees(p.epochs) + 1
	}
}

// noteDamage keeps an error that is due to the segment's objects, and returns any other.
func (c *candidate) noteDamage(err error) error {
	if archive.IsUnreadable(err) {
		c.damage = err
		return nil
	}
	return err
}

// openTransactions returns the producers whose transactions end beyond the copies.
func (p *partition) openTransactions() []*producer.Producer {
	return slices.DeleteFunc(slices.Clone(p.producers), func(p *producer.Producer) bool { return !p.InTxn() })
}
