package limit

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRefusalWarnsOnceAMinute(t *testing.T) {
	var log bytes.Buffer
	now := time.Unix(1000, 0)
	set := NewSet(func() time.Time { return now }, slog.New(slog.NewTextHandler(&log, nil)))
	l := set.Register(Spec{Name: "things", Max: 10, Setting: "max.things", Effect: "new things are refused"})
	if !l.TryAcquire("a", 7) || !l.TryAcquire("b", 3) || l.TryAcquire("c", 1) || l.TryAcquire("c", 1) {
		t.Fatalf("wrong admissions: %+v", l.Status())
	}
	want := `new things are refused" limit=things used=10 max=10 times=1 setting=max.things client=c holders="a (7), b (3)"`
	if !strings.Contains(log.String(), want) || strings.Count(log.String(), "\n") != 1 {
		t.Fatalf("log: %s", &log)
	}
	now = now.Add(time.Minute)
	l.Report("d")
	if s := l.Status(); strings.Count(log.String(), "\n") != 2 || s.Reached != 3 || s.LastClient != "d" {
		t.Fatalf("status %+v, log: %s", s, &log)
	}
	if set.Register(Spec{Name: "things"}) != l || len(set.Limits()) != 1 {
		t.Error("one name gave two limits")
	}
}

func TestHolders(t *testing.T) {
	l := (*Set)(nil).Register(Spec{Max: 5})
	for client, n := range map[string]int64{"a": 1, "b": 9, "c": 4, "d": 4, "e": 20, "": 50} {
		l.Add(client, n)
	}
	l.Release("e", 20)
	if got := l.TopHolders(3); !slices.Equal(got, []Holder{{"b", 9}, {"c", 4}, {"d", 4}}) || l.Status().Used != 68 || len(l.holders) != 4 {
		t.Errorf("holders %v, status %+v", got, l.Status())
	}
}

func TestAcquireWaitsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := (*Set)(nil).Register(Spec{Max: 10})
		l.Add("first", 6)
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			if l.Acquire(ctx, "cancelled", 5) == nil {
				t.Error("a cancelled waiter was granted")
			}
		}()
		for _, h := range []Holder{{"small", 1}, {"oversized", 11}} {
			synctest.Wait()
			go l.Acquire(t.Context(), h.Client, h.Amount)
		}
		expect := func(used int64) {
			t.Helper()
			synctest.Wait()
			if got := l.Status().Used; got != used {
				t.Fatalf("used %d, want %d", got, used)
			}
		}
		expect(6)
		cancel()
		expect(7)
		l.Release("first", 6)
		expect(1)
		l.Release("small", 1)
		expect(11)
	})
}

func TestAcquireServesOthersBeforeOneClientsBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := (*Set)(nil).Register(Spec{Max: 4})
		for _, client := range append(slices.Repeat([]string{"greedy"}, 20), "first", "second") {
			go l.Acquire(t.Context(), client, 1)
			synctest.Wait()
		}
		expect := func(want ...Holder) {
			t.Helper()
			synctest.Wait()
			if got := l.TopHolders(4); !slices.Equal(got, want) {
				t.Fatalf("holders %v, want %v", got, want)
			}
		}
		expect(Holder{"greedy", 3}, Holder{"first", 1})
		l.Release("greedy", 1)
		expect(Holder{"greedy", 2}, Holder{"first", 1}, Holder{"second", 1})
		l.Release("first", 1)
		l.Release("second", 1)
		expect(Holder{"greedy", 3})
	})
}
