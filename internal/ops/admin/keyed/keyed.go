// Package keyed finds the partitions that a record with a key belongs in, for weir produce and the console. Client
// libraries hash keys differently and brokers do not know how, so the topic's records must tell. The rule has no
// statistics: a hash fits if it puts each of the newest keys where it is, and all hashes that fit must agree.
//
//	keyed.go   Placer
//	hash.go    the hashes of the common libraries
//	sample.go  reads the newest keys, and places a key by them
//	search.go  finds the partitions that hold a key, for tombstones
//	form.go    notices a tombstone whose key is not encoded like the others
package keyed

import (
	"context"
	"errors"
	"slices"

	"weir/internal/ops/admin/reader"
)

// Anywhere stands for any partition.
const Anywhere = -1

var errMayNotRead = errors.New("finding it needs READ on the topic")

// UnknownError means that the user must choose a hash or a partition.
type UnknownError struct{ cause string }

func (e *UnknownError) Error() string { return "the key's partition is unknown: " + e.cause }

// Placer chooses partitions of one topic. It reads nothing until it must, and is not safe for concurrent use.
type Placer struct {
	// Reader must show uncommitted records. Its client's id should be one whose reads leave a topic unused.
	Reader  *reader.Reader
	MayRead bool // false if the client is known to lack READ, so that no denial is provoked
	Hash    Hash // "" to infer it
	// SkipsSearch sends a tombstone only where Hash puts its key.
	SkipsSearch bool
	// OnlyKey, unless nil, is the one key that will be placed. A search then remembers no other.
	OnlyKey []byte
	// OnSlowSearch, unless nil, is called once if a search takes long.
	OnSlowSearch func()

	sample *sample
	strays *strays
}

// Reload follows a topic that has gained partitions. Its producers keep their hash, but may move each key.
func (p *Placer) Reload(ctx context.Context) error {
	p.strays = nil
	if p.sample != nil {
		p.sample.settled = nil
	}
	return p.Reader.Reload(ctx)
}

// Place returns the partition to which the topic's producers write a key, or Anywhere.
func (p *Placer) Place(ctx context.Context, key []byte) (int32, error) {
	count := len(p.Reader.Topic.Partitions)
	switch {
	case count == 1:
		return 0, nil
	case p.Hash != "":
		return p.Hash.Partition(key, count), nil
	}
	if err := p.loadSample(ctx); err != nil {
		return 0, err
	}
	return p.sample.locate(key, count)
}

func (p *Placer) loadSample(ctx context.Context) (err error) {
	if p.sample == nil {
		p.sample, err = p.awaitSample(ctx)
	}
	return err
}

func (p *Placer) loadStrays(ctx context.Context) (err error) {
	if p.strays == nil {
		p.strays, err = p.search(ctx)
	}
	return err
}

// PlaceTombstone returns the key's partition and all others that hold it, in order. It reads the whole topic once,
// because no sample shows where one key was written before the topic grew, or by another producer.
//
// Writing to all partitions would need no search. But a consumer that keeps one table of them all could then apply
// such a tombstone after a newer value of the key.
func (p *Placer) PlaceTombstone(ctx context.Context, key []byte) ([]int32, error) {
	home, err := p.Place(ctx, key)
	_, isUnknown := errors.AsType[*UnknownError](err)
	if err != nil && (!isUnknown || !p.MayRead) {
		return nil, err
	}
	var partitions []int32
	if err == nil && home != Anywhere {
		partitions = append(partitions, home)
		if len(p.Reader.Topic.Partitions) == 1 || p.SkipsSearch || !p.MayRead {
			return partitions, nil
		}
	}
	if !p.MayRead {
		return nil, &UnknownError{errMayNotRead.Error()}
	}
	if err := p.loadStrays(ctx); err != nil {
		return nil, err
	}
	partitions = append(partitions, p.strays.find(key)...)
	switch {
	case len(partitions) > 0:
		return slices.Compact(slices.Sorted(slices.Values(partitions))), nil
	case isUnknown:
		return nil, &UnknownError{"no partition holds the key, and the other keys do not show where it belongs"}
	}
	return []int32{Anywhere}, nil
}
