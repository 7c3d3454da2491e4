package tier

import "testing"

// A sole replica that has lost its files starts again at its log start, in a new epoch.
func TestSegmentsOfALogThatLostItsFilesStay(t *testing.T) {
	l := logOf([]int64{0, 5, 8}, segment(0, 9, 0, 0), segment(10, 19, 0, 10, 1, 15))
	l.Start, l.Epochs, l.LeaderEpoch = 0, history(2, 0), 2
	if garbage, _ := l.Garbage(0, -1, Never-1); len(garbage) > 0 {
		t.Errorf("%d segments are garbage", len(garbage))
	}
	if covered, e := l.Remote.Covered(l.Epochs, 0), l.Expire(Limits{Ms: -1, Bytes: 1 << 30}, 0); covered != 0 || e.Start != 0 {
		t.Errorf("they cover the new log up to %d, and raise its start to %d", covered, e.Start)
	}
}
