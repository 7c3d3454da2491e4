package backup

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
	"weir/internal/common/protocol/uuid"
)

// grow writes a point, an hour after the last, in which the first topic has more records.
func (r *rig) grow(letters string) *Point {
	r.Helper()
	w := r.begin()
	topic := w.Previous.Topics[0]
	l := topic.Logs[0]
	l, err := w.Append(r.Context(), &topic, l, buildEntries(l.End, letters), 0)
	r.ok(err)
	topic.Logs = []Log{l}
	return r.commitTopics(w, topic)
}

func (r *rig) commitTopics(w *Writer, topics ...Topic) *Point {
	r.Helper()
	r.now = r.now.Add(time.Hour)
	p := &Point{Summary: Summary{Time: r.now, Keep: time.Hour}, Topics: topics}
	for _, t := range topics {
		p.Faults = append(p.Faults, t.Faults...)
	}
	r.ok(w.Commit(r.Context(), p))
	return p
}

func (r *rig) verifyAll() []*Finding {
	r.Helper()
	numbers, err := r.listNumbers(r.Context())
	r.ok(err)
	v, err := r.Verify(r.Context(), numbers, func(int64) {})
	r.ok(err)
	return v.Findings
}

func TestManyAppendsLeaveFewChunks(t *testing.T) {
	r := newRig(t)
	r.sealBytes = ChunkBytes
	topic := &r.commit("orders").Topics[0]
	var written int64
	r.intercept().onCreate = func(key string, data []byte) error {
		_, body, err := parseHeader(key, data)
		written += int64(len(body))
		return err
	}
	w := r.begin()
	l := topic.Logs[0]
	for range maxAppends + 2 {
		var err error
		l, err = w.Append(t.Context(), topic, l, buildEntries(l.End, "."), 0)
		r.ok(err)
		if l.Next > 21 || written > 8*l.Bytes() || !l.isValid() {
			t.Fatalf("%d bytes were written for %+v", written, l)
		}
	}
	topic.Logs[0] = l
	if l.Next != 3 || !bytes.Equal(r.readAll(topic, 4), buildEntries(0, strings.Repeat(".", int(l.End)))) {
		t.Errorf("want all records in a sealed and two small chunks, but the log is %+v", l)
	}
}

func TestLargeAppendIsNotMergedWithTheTail(t *testing.T) {
	r := newRig(t)
	r.sealBytes = ChunkBytes / 3
	large := strings.Repeat(".", ChunkBytes/len(buildEntries(0, ".")))
	topic := &r.commit("orders", "a", "A", large).Topics[0]
	if l := topic.Logs[0]; l.Next != 2 || l.Appends != 0 || l.FirstEnd != 2 {
		t.Errorf("want two sealed chunks, but the log is %+v", l)
	}
	if !bytes.Equal(r.readAll(topic, 0), buildEntries(0, "aA"+large)) {
		t.Error("the records differ")
	}
}

func TestMergedChunksLastAsLongAsTheirPoints(t *testing.T) {
	r := newRig(t)
	r.sealBytes = 1500
	r.commit("orders", ".")
	for i := range 45 {
		r.grow(".")
		newest := r.grow("")
		_, err := r.Expire(t.Context(), newest, Retention{Keep: time.Duration(1+i%4*2) * time.Hour})
		r.ok(err)
		broken, err := r.begin().FindBroken(t.Context())
		if findings := r.verifyAll(); err != nil || len(findings)+len(broken) > 0 {
			t.Fatalf("after point %d: %v, %v, %v", newest.Number, findings, broken, err)
		}
		if stored := r.listKeys(logsFolder); i%4 == 0 && len(stored) != int(newest.Topics[0].Logs[0].Next) {
			t.Fatalf("the store has %v for %+v", stored, newest.Topics[0].Logs[0])
		}
	}
}

func TestVerifyNamesThePointsOfEachMergedChunk(t *testing.T) {
	r := newRig(t)
	r.sealBytes = 700
	points := []*Point{r.commit("orders", ".")}
	for range 14 {
		points = append(points, r.grow("."))
	}
	users := map[string][]int64{}
	for _, p := range points {
		l := p.Topics[0].Logs[0]
		for position := range l.Next {
			key := chunkKey(&p.Topics[0], l, position)
			users[key] = append(users[key], p.Number)
		}
	}
	for key, want := range users {
		r.flipLastBit(key)
		if got := r.verifyAll(); len(got) != 1 || got[0].Key != key || !slices.Equal(got[0].Points, want) {
			t.Errorf("%s: got %v, want one finding for the points %v", key, got, want)
		}
		r.flipLastBit(key)
	}
}

func TestResumeFindsMergedChunks(t *testing.T) {
	for appends := 1; appends < 20; appends++ {
		r := newRig(t)
		r.sealBytes = 700
		topic := &r.commit("orders", ".", ".").Topics[0]
		w := r.begin()
		left := topic.Logs[0]
		for range appends {
			var err error
			left, err = w.Append(t.Context(), topic, left, buildEntries(left.End, "."), 0)
			r.ok(err)
		}
		l, err := w.Append(t.Context(), topic, topic.Logs[0], buildEntries(2, ".."), 0)
		if !errors.Is(err, store.ErrExists) {
			t.Fatalf("got %v, want the interrupted run's chunk", err)
		}
		l, err = w.Resume(t.Context(), topic, l)
		if err != nil || !l.isAt(left.State) || l.Next != left.Next || l.TailBytes != left.TailBytes {
			t.Errorf("got %+v and %v, want %+v", l, err, left)
		}
	}
}

func TestTrimmedRecordsLeaveTheFirstChunk(t *testing.T) {
	r := newRig(t)
	topic := r.commit("orders", "..a.", "A").Topics[0]
	original := chunkKey(&topic, topic.Logs[0], 0)
	w := r.begin()
	l, err := w.Trim(t.Context(), &topic, topic.Logs[0], 2)
	r.ok(err)
	topic.Logs[0], err = w.DropTrimmed(t.Context(), &topic, l)
	r.ok(err)
	r.commitTopics(w, topic)
	key := chunkKey(&topic, topic.Logs[0], 0)
	r.flipLastBit(key)
	if got := r.verifyAll(); len(got) != 1 || !slices.Equal(got[0].Points, []int64{2}) {
		t.Errorf("damage to the new chunk gives %v", got)
	}
	r.flipLastBit(key)
	r.checkExpiry(r.grow(""), false, "[2 3] []")
	_, body, err := r.readObject(t.Context(), key, new(Buffer))
	r.ok(err)
	if !bytes.Equal(body, buildEntries(2, "a.")) || slices.Contains(r.listKeys(logsFolder), original) {
		t.Error("the store still has the deleted records")
	}
	if got, _ := r.read(&topic, 0); got != "__a.A" || topic.CountBytes() != int64(len(buildEntries(2, "a.A"))) {
		t.Errorf("the log is %q, with %d bytes", got, topic.CountBytes())
	}
}

// newTopic stores one record in a new series.
func (r *rig) newTopic(w *Writer, name string, faults ...string) Topic {
	r.Helper()
	topic := Topic{Name: name, ID: uuid.UUID{name[0]}, Replicas: 1, Faults: faults}
	l, err := w.Append(r.Context(), &topic, w.Restart(Log{}, 0), buildEntries(0, "."), 0)
	r.ok(err)
	topic.Logs = []Log{l}
	return topic
}

func TestWriterGivesUpOnlyAChunkThatAloneIsDenied(t *testing.T) {
	r := newRig(t)
	r.sealBytes = ChunkBytes
	topic := &r.commit("orders", ".", ".", ".").Topics[0]
	s := r.intercept()
	for denied, isDamage := range map[string]bool{chunkKey(topic, topic.Logs[0], 0): true, logsFolder: false} {
		s.failWith(store.ErrDenied, "get "+denied)
		_, err := r.begin().Append(t.Context(), topic, topic.Logs[0], buildEntries(3, "."), 0)
		if err == nil || (AsDamage(err) != nil) != isDamage {
			t.Errorf("with %s denied: %v", denied, err)
		}
	}
}

func TestMissingKeyIsDamageOnlyForTheWriter(t *testing.T) {
	r := newRig(t)
	r.sealBytes = ChunkBytes
	pair, err := rsa.GenerateKey(rand.Reader, 2048)
	r.ok(err)
	useKey := func(name string) {
		r.o.Keys = &layout.Keyring{Active: name, Pairs: map[string]*rsa.PrivateKey{name: pair}, Random: rand.Reader}
	}
	useKey("old")
	topic := &r.commit("orders", ".", ".", ".").Topics[0]
	w := r.begin()
	useKey("new")
	if _, err := w.Append(t.Context(), topic, topic.Logs[0], buildEntries(3, "."), 0); AsDamage(err) == nil {
		t.Errorf("the merge got %v, want damage", err)
	}
	if _, err := r.NewReader(topic, topic.Logs[0]).Next(t.Context(), new(Buffer)); !errors.Is(err, layout.ErrNoKey) {
		t.Errorf("the reader got %v, want the missing key", err)
	}
}

func TestTrimsOfVersion1AreAssumed(t *testing.T) {
	r := newRig(t)
	w := r.begin()
	whole, trimmed := r.newTopic(w, "whole"), r.newTopic(w, "trimmed")
	l, err := w.Append(t.Context(), &trimmed, w.Restart(trimmed.Logs[0], 0), buildEntries(0, ".."), 0)
	r.ok(err)
	l.Start = 1
	trimmed.Logs[0] = l
	old := Point{Summary: Summary{Number: 1, Time: r.now, ClusterID: "cluster"}, Topics: []Topic{whole, trimmed}}
	body, err := json.Marshal(old)
	r.ok(err)
	r.ok(r.createObject(t.Context(), header{Version: 1, Key: pointKeys(1)[0], Point: old.Summary}, body))

	w = r.begin()
	topics := w.Previous.Topics
	if !topics[0].Logs[0].TrimmedAt.IsZero() || !topics[1].Logs[0].TrimmedAt.Equal(old.Time) {
		t.Fatalf("want only the second topic marked as trimmed: %+v", topics)
	}
	trimmed.Logs[0], err = w.DropTrimmed(t.Context(), &trimmed, topics[1].Logs[0])
	r.ok(err)
	r.commitTopics(w, trimmed)
	if l := r.begin().Previous.Topics[0].Logs[0]; l.FirstFrom != 1 || !l.TrimmedAt.IsZero() {
		t.Errorf("want a rewritten chunk and no mark, but the log is %+v", l)
	}
}

func TestLeftoverChunkNeverShortensACommittedLog(t *testing.T) {
	for _, isCommitted := range []bool{false, true} {
		r := newRig(t)
		r.sealBytes = ChunkBytes
		topic := r.commit("orders", ".").Topics[0]
		killed := r.begin()
		killed.SealBytes = 1
		_, err := killed.Append(t.Context(), &topic, topic.Logs[0], buildEntries(1, "a"), 0)
		r.ok(err)

		w := r.begin()
		topic.Logs[0], err = w.Append(t.Context(), &topic, topic.Logs[0], buildEntries(1, ".."), 0)
		r.ok(err)
		wantRun, wantEnd := int64(1), int64(2) // the caller compares this with the source
		if isCommitted {
			r.commitTopics(w, topic)
			w = r.begin()
			wantRun, wantEnd = w.Number, 0
		}
		l, err := w.Resume(t.Context(), &topic, topic.Logs[0])
		if err != nil || l.Run != wantRun || l.End != wantEnd {
			t.Errorf("got %+v and %v, want the series of run %d up to %d", l, err, wantRun, wantEnd)
		}
	}
}

func TestTrimKeepsTheTail(t *testing.T) {
	r := newRig(t)
	r.sealBytes = ChunkBytes
	topic := r.commit("orders", ".", ".", ".aA").Topics[0]
	w := r.begin()
	l, err := w.Trim(t.Context(), &topic, topic.Logs[0], 3)
	if err != nil || l.End != 5 || l.TrimmedAt.IsZero() {
		t.Fatalf("got %+v and %v, want the same records, marked as trimmed", l, err)
	}
	topic.Logs[0] = l
	r.commitTopics(w, topic)
	for position, want := range []string{"___aA", "___aA", "_____"} {
		key := chunkKey(&topic, l, int64(position))
		r.flipLastBit(key)
		if got, gaps := r.read(&topic, 0); got != want || (len(gaps) > 0) != (position == 2) {
			t.Errorf("without %s the log is %q, with the gaps %v", key, got, gaps)
		}
		r.flipLastBit(key)
	}
	if got, gaps := r.read(&r.grow(".").Topics[0], 0); got != "___aA." || gaps != nil {
		t.Errorf("after a merge the log is %q, with the gaps %v", got, gaps)
	}
}
