package group

import (
	"strings"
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
	if !strings.Contains(s.out.String(), "no member has rejoined") {
		t.Fatalf("the rebalance did not time out:\n%s", &s.out)
	}
	if pause := s.core.Next().Sub(s.now); pause < time.Second {
		t.Errorf("retried after %v", pause)
	}
}
