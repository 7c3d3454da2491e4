package window

import (
	"testing"
	"time"
)

const mib = 1 << 20

// link is a path with a backlog behind it.
type link struct {
	roundTrip time.Duration
	rate      float64 // bytes per second
}

// fetch runs n fetches that are all full, and returns the share of the time in which the last one used the link.
func (l link) fetch(w *Window, n int) (busy float64) {
	for range n {
		size := int(w.Size())
		transfer := time.Duration(float64(size) / l.rate * float64(time.Second))
		w.Observe(size, l.roundTrip+transfer)
		if w.WantsRoundTrip() {
			w.SetRoundTrip(l.roundTrip)
		}
		busy = float64(transfer) / float64(l.roundTrip+transfer)
	}
	return busy
}

func TestFillsALongLink(t *testing.T) {
	for _, l := range []link{{80 * time.Millisecond, 12e6}, {80 * time.Millisecond, 60e6}, {10 * time.Millisecond, 400e6}} {
		w := NewBudget(1 << 30).Open(mib)
		w.SetUrgent(true)
		if busy := l.fetch(w, 6); busy < 0.89 || busy > 0.91 || w.Long() != (l.roundTrip >= veryLongRoundTrip) {
			t.Errorf("%+v: %.0f %% busy with fetches of %d bytes", l, 100*busy, w.Size())
		}
	}
}

func TestFillsMoreIfNoWriteWaits(t *testing.T) {
	w := NewBudget(1 << 30).Open(mib)
	if busy := (link{80 * time.Millisecond, 30e6}).fetch(w, 6); busy < 0.94 || busy > 0.96 {
		t.Errorf("%.0f %% busy with fetches of %d bytes", 100*busy, w.Size())
	}
}

func TestKeepsTheFloor(t *testing.T) {
	for name, c := range map[string]struct {
		link
		*Budget
	}{
		"loopback":             {link{100 * time.Microsecond, 2e9}, NewBudget(1 << 30)},
		"a slow disk nearby":   {link{300 * time.Microsecond, 20e6}, NewBudget(1 << 30)},
		"a long and thin link": {link{80 * time.Millisecond, 1e5}, NewBudget(1 << 30)},
		"no budget":            {link{80 * time.Millisecond, 60e6}, nil},
	} {
		w := c.Open(mib)
		if c.fetch(w, 200); w.Size() != mib || w.Long() || w.WantsRoundTrip() {
			t.Errorf("%s: size %d", name, w.Size())
		}
	}
}

func TestSharesTheBudget(t *testing.T) {
	b, l := NewBudget(8*mib), link{80 * time.Millisecond, 60e6}
	first, second := b.Open(mib), b.Open(mib)
	l.fetch(first, 6)
	for range 6 {
		l.fetch(second, 1)
		l.fetch(first, 1)
		if sum := first.Size() + second.Size(); sum > 10*mib {
			t.Fatalf("%d bytes together", sum)
		}
	}
	if first.Size() != 5*mib || second.Size() != 5*mib {
		t.Errorf("sizes %d and %d, want equal shares", first.Size(), second.Size())
	}
	first.Close()
	if l.fetch(second, 2); second.Size() != 9*mib {
		t.Errorf("size %d after the other window has closed", second.Size())
	}
}

func TestShrinksAgain(t *testing.T) {
	l := link{80 * time.Millisecond, 60e6}
	w := NewBudget(1 << 30).Open(mib)
	l.fetch(w, 6)
	l.rate /= 10
	if busy := l.fetch(w, 2); busy > 0.96 {
		t.Errorf("size %d on a link that has become slow", w.Size())
	}
	for range maxQuiet {
		w.Observe(0, 500*time.Millisecond)
	}
	if w.Size() != mib {
		t.Errorf("size %d when idle", w.Size())
	}
}

func TestTakesNoMoreThanItsLimit(t *testing.T) {
	b, l := NewBudget(1<<30), link{80 * time.Millisecond, 60e6}
	w := b.Open(mib)
	w.Limit(3 * mib)
	if l.fetch(w, 6); w.Size() != 3*mib || b.used != 2*mib {
		t.Errorf("size %d, with %d bytes of the budget", w.Size(), b.used)
	}
}
