package storage

import "testing"

func TestTimeLookupPassesALaterRecordBelowTheLogStart(t *testing.T) {
	e, ms := newEnv(t, nil), start.UnixMilli()
	for i, ts := range []int64{ms + 100, ms, ms + 50} {
		_, err := e.log.Append(build(spec{ts: ts}), Append{Assign: true})
		if check(t, err); i == 1 {
			check(t, e.log.Roll())
		}
	}
	e.log.SetHighWatermark(3)
	_, err := e.log.SetLogStart(1)
	check(t, err)
	if got, ok, err := e.log.Local().OffsetForTimestamp(ms + 10); err != nil || !ok || got.Offset != 2 {
		t.Errorf("%+v, found %t, error %v", got, ok, err)
	}
}
