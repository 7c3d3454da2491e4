package group

import (
	"testing"
	"time"
)

func TestRebalanceWithTimeoutZeroIsNotRetriedAtOnce(t *testing.T) {
	s := newSim()
	static := args{T: t, kv: map[string]string{"instance": "a", "rebalance": "0"}}
	dynamic := args{T: t, kv: map[string]string{"v": "3"}}
	s.join(static, "a")
	s.join(dynamic, "b")
	s.after(7 * time.Second)
	s.leave(args{T: t, words: []string{"b"}})
	s.step(s.core.Due)
	if waits := s.core.Missing(s.now); len(waits) != 1 || waits[0].Until.Sub(s.now) != time.Second {
		t.Fatalf("the rebalance was not extended by a second:\n%s", &s.out)
	}
	if pause := s.core.Next().Sub(s.now); pause < time.Second {
		t.Errorf("retried after %v", pause)
	}
}
