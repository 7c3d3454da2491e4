package image

import (
	"iter"
	"slices"

	"weir/internal/base/sorted"
)

// A failover changes most partitions of most topics in one delta. To spare it a copy for each record, partitions are kept in
// chunks, and a delta changes in place the topics, chunks and index words that it has copied since it last handed out an image.

const chunkSize = 64

// chunk holds up to chunkSize partitions with consecutive numbers. Missing ones are nil.
type chunk struct {
	draft      *sorted.Draft
	partitions []*Partition
}

// Partition returns a partition by number.
func (t *Topic) Partition(i int32) (*Partition, bool) {
	c, ok := t.chunks.Get(i / chunkSize)
	if !ok || i < 0 || int(i%chunkSize) >= len(c.partitions) {
		return nil, false
	}
	p := c.partitions[i%chunkSize]
	return p, p != nil
}

// NumPartitions counts the partitions; they are numbered 0 … NumPartitions-1.
func (t *Topic) NumPartitions() int { return t.count }

// Partitions yields the partitions by ascending number.
func (t *Topic) Partitions() iter.Seq2[int32, *Partition] {
	return func(yield func(int32, *Partition) bool) {
		for n, c := range sorted.All(t.chunks) {
			for i, p := range c.partitions {
				if p != nil && !yield(n*chunkSize+int32(i), p) {
					return
				}
			}
		}
	}
}

func (d *Delta) putTopic(t *Topic) {
	sorted.Put(d.openDraft(), &d.next.topics, t.Name, t)
	sorted.Put(d.draft, &d.next.topicsByID, sorted.ID(t.ID), t)
}

// putPartition stores a partition in t, which is a topic of the working copy, and returns the one that it replaces.
func (d *Delta) putPartition(t *Topic, i int32, p *Partition) (before *Partition) {
	if t.draft != d.openDraft() {
		t = &Topic{Name: t.Name, ID: t.ID, chunks: t.chunks, count: t.count, draft: d.draft}
		d.putTopic(t)
	}
	c, ok := t.chunks.Get(i / chunkSize)
	if !ok || c.draft != d.draft {
		copied := &chunk{draft: d.draft}
		if ok {
			copied.partitions = slices.Clone(c.partitions)
		}
		c = copied
		sorted.Put(d.draft, &t.chunks, i/chunkSize, c)
	}
	at := int(i % chunkSize)
	for len(c.partitions) <= at {
		c.partitions = append(c.partitions, nil)
	}
	if before, c.partitions[at] = c.partitions[at], p; before == nil {
		t.count++
	}
	return before
}

func (d *Delta) openDraft() *sorted.Draft {
	if d.draft == nil {
		d.draft = new(sorted.Draft)
	}
	return d.draft
}

// freeze returns a copy of the working image that later records do not change.
func (d *Delta) freeze() *Image {
	d.draft = nil
	frozen := *d.next
	return &frozen
}
