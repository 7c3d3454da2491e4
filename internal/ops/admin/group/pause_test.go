package group

import "testing"

func TestConcurrentMeasurementDoesNotEndThePauseAfterAThrottle(t *testing.T) {
	var m Memory
	m.keepAllowance(allowance{reason: errSharedQuota}, throttledPause)
	m.keepAllowance(allowAll(), allowanceMaxAge)
	if got := m.findAllowance(t.Context(), nil); got.bytes != 0 {
		t.Errorf("%d bytes are allowed", got.bytes)
	}
}
