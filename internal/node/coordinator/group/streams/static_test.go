package streams

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/sorted"
	"weir/internal/node/coordinator/group/classic"
)

// staticPair returns a settled group of the static member a and the dynamic member b.
func staticPair(t *testing.T) (w *world, a, b *thread) {
	w = newWorld(t, 4)
	a, b = w.add("a", "p0"), w.add("b", "p1")
	a.instance = new("i")
	w.settle()
	return w, a, b
}

func TestRestartOfStaticMemberMovesNothing(t *testing.T) {
	for _, id := range []string{"a", "a2"} {
		w, a, _ := staticPair(t)
		w.settings.MaxSize = 2
		epoch, had := w.group.meta.Epoch, a.runs
		w.restart(a, id, a.process)
		w.failOver()
		w.beat(a)
		if !reflect.DeepEqual(a.told, had) || w.group.meta.Epoch != epoch || w.group.State() != Stable {
			t.Errorf("%s gets %v in epoch %d, want %v in %d", id, a.told, w.group.meta.Epoch, had, epoch)
		}
	}
}

func TestStaticMemberThatStaysAwayExpires(t *testing.T) {
	w, a, _ := staticPair(t)
	w.restart(a, "a2", a.process)
	if _, err := w.group.Heartbeat(w.step(), a.request(), classic.Client{}); err != nil { // its records are lost
		t.Fatal(err)
	}
	w.threads = w.threads[1:]
	w.settle()
	if w.group.claims.Len() != 0 {
		t.Fatalf("claims %v", sorted.Keys(w.group.claims))
	}
}

func TestStaticMemberInAnotherProcessGetsNoSecondCopy(t *testing.T) {
	w, a, b := staticPair(t)
	w.settings.AssignmentInterval = time.Hour // so the targets stay
	w.restart(a, "a2", b.process)
	w.beat(a)
	a.runs = a.told
	w.countRunning()
	w.settings.AssignmentInterval = 0
	w.settle()
}

func TestOnlyItsHolderRejoinsWithAnInstanceInUse(t *testing.T) {
	w, a, b := staticPair(t)
	a.reset()
	b.reset()
	b.instance = a.instance
	if own, other := w.send(a).ErrorCode, w.send(b).ErrorCode; own != 0 || other != kerr.UnreleasedInstanceID.Code {
		t.Fatalf("error codes %d and %d", own, other)
	}
}

func TestMemberThatTakesOverAnInstanceLeavesNoTaskBehind(t *testing.T) {
	w, a, b := staticPair(t)
	w.restart(a, b.id, a.process)
	w.threads = w.threads[:1]
	w.settle()
}
