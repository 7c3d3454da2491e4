package registry

import "testing"

func TestGapsSkipIDsOnce(t *testing.T) {
	l := newTopic(t)
	wantNext := func(subject string, want int32, gaps ...Gap) {
		t.Helper()
		l.write(l.SkipIDs(gaps), nil)
		l.compact(l.end, l.end)
		l.restart()
		if v := l.register(newRequest(subject, subject)); v.ID != want {
			t.Errorf("%s has the id %d, want %d", subject, v.ID, want)
		}
	}
	harmless, first, second := Gap{TimeMs: 5}, Gap{TimeMs: 6, IDs: 100}, Gap{TimeMs: 7, IDs: 100}
	wantNext("a", 1)
	wantNext("b", 2, harmless)
	wantNext(":.c:a", 1, harmless)
	lagging := newTopic(t)
	lagging.write(l.log, nil)
	wantNext("c", 103, harmless, first)
	wantNext("d", 104, harmless, first)
	wantNext(":.lost:a", 103, harmless, first)
	l = lagging
	wantNext("e", 203, harmless, first, second)
}
