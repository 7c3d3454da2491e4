package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/uuid"
)

// commitNamed writes a point with a new series for each letter. A capital is the same topic with a fault.
func (r *rig) commitNamed(letters string) *Point {
	r.Helper()
	w := r.begin()
	var topics []Topic
	for name := range strings.SplitSeq(letters, "") {
		if lower := strings.ToLower(name); lower != name {
			topics = append(topics, r.newTopic(w, lower, "fault of "+lower))
		} else {
			topics = append(topics, r.newTopic(w, name))
		}
	}
	return r.commitTopics(w, topics...)
}

// freeSpace is the expiry after a failed write, while the cluster has some topics.
func (r *rig) freeSpace(keep time.Duration, ids ...byte) {
	r.Helper()
	rule := Retention{Keep: keep, Wanted: map[uuid.UUID]bool{}}
	for _, id := range ids {
		rule.Wanted[uuid.UUID{id}] = true
	}
	_, err := r.Expire(r.Context(), cmp.Or(r.begin().Previous, new(Point)), rule)
	r.ok(err)
}

func TestEachTopicKeepsItsLastGoodCopy(t *testing.T) {
	for history, want := range map[string]string{
		"ab ab aB aB aB aB":       "[2 5 6]",
		"ab aB aB AB AB AB":       "[1 3 5 6]",
		"aB aB aB aB":             "[3 4]",
		"ab aB aB aB ab":          "[1 4 5]",
		"ab aB aB ab ab":          "[4 5]",
		"ab ab aB aB Ab Ab Ab Ab": "[2 4 7 8]",
		"ab ab aB aB Ab Ab ab ab": "[7 8]",
		"a a aB aB aB aB":         "[2 5 6]",
		"ab aB aB a a":            "[4 5]",
	} {
		for _, expiresOften := range []bool{false, true} {
			r := newRig(t)
			var newest *Point
			for letters := range strings.FieldsSeq(history) {
				newest = r.commitNamed(letters)
				if expiresOften {
					_, err := r.Expire(t.Context(), newest, Retention{Keep: time.Hour})
					r.ok(err)
				}
			}
			r.checkExpiry(newest, false, want+" []")
			if findings := r.verifyAll(); len(findings) > 0 {
				t.Errorf("%s: %v", history, findings)
			}
		}
	}
}

func TestUnassignedFaultsConcernEveryTopic(t *testing.T) {
	r := newRig(t)
	r.commitNamed("a")
	p := r.commitNamed("a")
	p.Faults = []string{"from release 0.5"}
	for range 3 {
		p.Time = p.Time.Add(time.Hour)
		r.ok(r.begin().Commit(t.Context(), p))
	}
	r.checkExpiry(p, false, "[2 4 5] []")
	mixed := r.commitNamed("aB")
	got := fmt.Sprint(p.ListFaults(), mixed.ListFaults(&mixed.Topics[0]), mixed.ListFaults(&mixed.Topics[1]))
	if got != "[from release 0.5] [] [fault of b]" {
		t.Error(got)
	}
}

func TestPointStaysWhileItIsRestored(t *testing.T) {
	r := newRig(t)
	for _, letters := range []string{"ab", "a", "a"} {
		r.commitNamed(letters)
	}
	newest := r.commitNamed("a")
	restoring := []Range{{1, 1}, {4, 4}, {77, 77}}
	result, err := r.Expire(t.Context(), newest, Retention{Keep: time.Hour, Restoring: restoring})
	if err != nil || result.Points != 1 || !slices.Equal(result.Restoring, []int64{1}) || len(r.verifyAll()) > 0 {
		t.Errorf("got %+v and %v", result, err)
	}
	r.checkExpiry(newest, false, "[3 4] []")
}

func TestArchivedPointIsNotDeleted(t *testing.T) {
	r := newRig(t)
	r.commitNamed("a")
	r.commitNamed("b")
	newest := r.commitNamed("b")
	before := r.listKeys("")
	r.intercept().failWith(store.ErrArchived, "get points/0000000001")
	_, err := r.Expire(t.Context(), newest, Retention{Keep: time.Hour})
	if err == nil || !slices.Equal(before, r.listKeys("")) {
		t.Errorf("got %v, and the store has %v", err, r.listKeys(""))
	}
	if _, err := r.Expire(t.Context(), newest, Retention{Keep: 2 * time.Hour}); err == nil {
		t.Error("nothing says that the only old point cannot be read")
	}
}

func TestFailedRunKeepsOnlyWhatTheNextCanUse(t *testing.T) {
	r := newRig(t)
	expect := func(wanted, want string) {
		t.Helper()
		r.freeSpace(1000*time.Hour, []byte(wanted)...)
		var got []byte
		for _, key := range r.listKeys(logsFolder) {
			got = append(got, key[len(logsFolder)])
		}
		if string(got) != want || len(r.verifyAll()) > 0 {
			t.Fatalf("the chunks belong to %s, want %s; findings: %v", got, want, r.verifyAll())
		}
	}
	r.newTopic(r.begin(), "huge")
	expect("ah", "h")
	expect("a", "")

	r.newTopic(r.begin(), "huge")
	r.commitNamed("ab")
	topic := &r.grow(".").Topics[0]
	_, err := r.begin().Append(t.Context(), topic, topic.Logs[0], buildEntries(2, "."), 0)
	r.ok(err)
	expect("ah", "aaab")
	expect("", "aab")

	r.damagePoint(1)
	_, err = r.Expire(t.Context(), r.begin().Previous, Retention{Keep: 1000 * time.Hour, Wanted: map[uuid.UUID]bool{}})
	if AsDamage(err) == nil {
		t.Errorf("got %v, want the damaged point", err)
	}
	r.damagePoint(1) // this repairs it
	expect("", "aab")
}

func TestSweepGoesOnAfterOneRefusal(t *testing.T) {
	r := newRig(t)
	r.commit("a", slices.Repeat([]string{"."}, 2*deletionsPerBatch)...)
	r.commit("a")
	newest := r.commit("a")
	r.intercept().failWith(store.ErrDenied, "delete "+r.listKeys(logsFolder)[0])
	_, err := r.Expire(t.Context(), newest, Retention{Keep: time.Hour, AllowShrink: true})
	if left := r.listKeys(logsFolder); !errors.Is(err, store.ErrDenied) || len(left) != 1 {
		t.Errorf("got %v, and %d chunks are left", err, len(left))
	}
}

func TestExpiryListsEachFolderOnceAndLeavesNothing(t *testing.T) {
	r := newRig(t)
	topic := &r.commit("a", slices.Repeat([]string{"."}, 50)...).Topics[0]
	r.ok(vfs.WriteStaged(r.fs, "/b/"+chunkKey(topic, topic.Logs[0], 50), []byte("of a killed run")))
	r.commit("a")
	newest := r.commit("a")
	var listings atomic.Int64
	rule := errfs.Rule{Op: errfs.ReadDir, Before: func() { listings.Add(1) }}
	r.o.Store = store.NewDirectory(errfs.Wrap(r.fs, rule), "/b")
	_, err := r.Expire(t.Context(), newest, Retention{Keep: time.Hour, AllowShrink: true})
	r.ok(err)
	if left, err := r.fs.ReadDir("/b/logs"); err != nil || len(left) > 0 || listings.Load() != 4 {
		t.Errorf("%d listings have left %v (%v)", listings.Load(), left, err)
	}
}

func TestExpiryWithoutTheLeaseYieldsToAWriter(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(r *rig, w *Writer, topic Topic)
		want      error
		chunks    int
	}{
		"none comes":  {func(*rig, *Writer, Topic) {}, nil, 1},
		"one runs":    {func(r *rig, _ *Writer, _ Topic) { r.ok(r.writeLease(r.Context(), "other", 0)) }, ErrLocked, 2},
		"one has run": {func(r *rig, w *Writer, topic Topic) { r.commitTopics(w, topic) }, ErrLocked, 2},
	} {
		runPatiently(t, name, func(r *rig) {
			newest := r.commitNamed("a")
			w := r.begin()
			topic := r.newTopic(w, "excluded")
			r.intercept().fail = func(method, key string) error {
				if method == "list" && key == logsFolder {
					c.meanwhile(r, w, topic)
				}
				return nil
			}
			rule := Retention{Keep: time.Hour, Wanted: map[uuid.UUID]bool{}, WithoutLease: true}
			_, err := r.Expire(r.Context(), newest, rule)
			r.o.Store = store.NewDirectory(r.fs, "/b")
			if left := r.listKeys(logsFolder); !errors.Is(err, c.want) || len(left) != c.chunks {
				r.Errorf("got %v, and the store has %v", err, left)
			}
		})
	}
}

func TestUnreadablePointStaysMarkedAsEmptied(t *testing.T) {
	for cause, want := range map[error]int64{store.ErrArchived: 1, store.ErrNotFound: 2} {
		r := newRig(t)
		r.commit("orders", "....")
		r.commit("new", ".")
		r.intercept().failWith(cause, "get points/0000000001")
		if got := r.commit("again", ".").EmptiedAfter; got != want {
			t.Errorf("%v: the mark names point %d, want %d", cause, got, want)
		}
	}
}
