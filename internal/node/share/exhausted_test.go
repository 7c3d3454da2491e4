package share

import "testing"

func TestExhaustedRecordsAreCountedOnce(t *testing.T) {
	p, l := loaded(t, 0), Limits{LockMs: 10, Deliveries: 1, Locks: 100}
	take(p, Claim{Member: "a", Records: 10}, 10, l)
	if _, err := p.Acknowledge("a", []Ack{{0, 0, []int8{Release}}, {50, 50, []int8{Accept}}}, l, 0); err == nil {
		t.Fatal("an offset that was not delivered was acknowledged")
	}
	for range 2 { // the second is a retry
		if _, err := p.Acknowledge("a", []Ack{{0, 3, []int8{Accept, Reject, Release, Release}}}, l, 0); err != nil {
			t.Fatal(err)
		}
	}
	if got := p.TakeExhausted(); got != (Exhausted{Records: 2, First: 2}) {
		t.Errorf("after a release: %+v", got)
	}
	p.Expire(l, 10)
	if got := p.TakeExhausted(); got != (Exhausted{Records: 6, First: 4}) {
		t.Errorf("after the locks expired: %+v", got)
	}
}
