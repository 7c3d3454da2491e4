package image

import (
	"cmp"
	"iter"
	"slices"

	"weir/internal/common/base/sorted"
)

// A failover changes most partitions of most topics in one delta. To spare it a copy for each record, partitions are kept in
// chunks, and a delta changes in place the topics, chunks and index words that it has copied since it last handed out an image.

const chunkSize = 64

// chunk holds up to chunkSize partitions with consecutive numbers. Missing ones are nil.
type chunk struct {
	draft      *sorted.Draft
	number     int32 // of its first partition, divided by chunkSize
	partitions []*Partition
}

// findChunk returns the place in t.chunks of the chunk for partition i. It searches only while earlier chunks are missing.
func (t *Topic) findChunk(i int32) (at int, found bool) {
	n := i / chunkSize
	if uint(n) < uint(len(t.chunks)) && t.chunks[n].number == n {
		return int(n), true
	}
	return slices.BinarySearchFunc(t.chunks, n, func(c *chunk, n int32) int { return cmp.Compare(c.number, n) })
}

// Partition returns a partition by number.
func (t *Topic) Partition(i int32) (*Partition, bool) {
	n, ok := t.findChunk(i)
	if !ok || i < 0 || int(i%chunkSize) >= len(t.chunks[n].partitions) {
		return nil, false
	}
	p := t.chunks[n].partitions[i%chunkSize]
	return p, p != nil
}

// NumPartitions counts the partitions; they are numbered 0 … NumPartitions-1.
func (t *Topic) NumPartitions() int { return t.count }

// Partitions yields the partitions by ascending number.
func (t *Topic) Partitions() iter.Seq2[int32, *Partition] {
	return func(yield func(int32, *Partition) bool) {
		for _, c := range t.chunks {
			for i, p := range c.partitions {
				if p != nil && !yield(c.number*chunkSize+int32(i), p) {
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
		t = &Topic{Name: t.Name, ID: t.ID, chunks: slices.Clone(t.chunks), count: t.count, draft: d.draft}
		d.putTopic(t)
	}
	n, ok := t.findChunk(i)
	if !ok {
		t.chunks = slices.Insert(t.chunks, n, &chunk{draft: d.draft, number: i / chunkSize})
	}
	c := t.chunks[n]
	if c.draft != d.draft {
		c = &chunk{draft: d.draft, number: c.number, partitions: slices.Clone(c.partitions)}
		t.chunks[n] = c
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
