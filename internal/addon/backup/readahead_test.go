package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
)

// readAll returns a log's entries, and reads up to depth chunks ahead.
func (r *rig) readAll(topic *Topic, depth int) []byte {
	reader := r.NewReader(topic, topic.Logs[0])
	var buf Buffer
	var entries []byte
	for {
		reader.ReadAhead(r.Context(), depth)
		piece, err := reader.Next(r.Context(), &buf)
		if errors.Is(err, io.EOF) {
			return entries
		}
		r.ok(err)
		entries = append(entries, piece.Entries...)
	}
}

func TestReadingAheadCrossesTheSameGaps(t *testing.T) {
	r := newRig(t)
	topic := &r.commit("t", slices.Repeat([]string{"a.", "A"}, MaxReadAhead)...).Topics[0]
	r.flipLastBit(chunkKey(topic, topic.Logs[0], 3))
	for _, chunk := range []int64{7, 8, 2*MaxReadAhead - 1} {
		r.ok(r.o.Store.Delete(t.Context(), chunkKey(topic, topic.Logs[0], chunk)))
	}
	for _, depth := range []int{1, 2, 2 * MaxReadAhead} {
		if !bytes.Equal(r.readAll(topic, depth), r.readAll(topic, 0)) {
			t.Errorf("depth %d changes the entries", depth)
		}
		if len(r.spare) != MaxReadAhead {
			t.Errorf("depth %d leaves %d spare buffers", depth, len(r.spare))
		}
	}
}

func TestStalledReaderIsBoundedAndStopsNoOther(t *testing.T) {
	r := newRig(t)
	topic := &r.commit("t", slices.Repeat([]string{"."}, 2*MaxReadAhead)...).Topics[0]
	want := r.readAll(topic, 0)
	stalled := r.NewReader(topic, topic.Logs[0])
	stalled.ReadAhead(t.Context(), 2*MaxReadAhead)
	if len(stalled.ahead) != MaxReadAhead {
		t.Errorf("%d chunks were requested", len(stalled.ahead))
	}
	if !bytes.Equal(r.readAll(topic, MaxReadAhead), want) {
		t.Error("a reader without spare buffers returns other entries")
	}
	stalled.Close()
	if len(r.spare) != MaxReadAhead {
		t.Errorf("%d buffers were returned", len(r.spare))
	}
}

func TestDamageThatCancelsAReaderIsNotItsGap(t *testing.T) {
	r := newRig(t)
	topic := &r.commit("t", ".").Topics[0]
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(&Damage{Key: "another partition's chunk", Missing: true})
	piece, err := r.NewReader(topic, topic.Logs[0]).Next(ctx, new(Buffer))
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got the gap %+v and the error %v", piece.Gap, err)
	}
}
