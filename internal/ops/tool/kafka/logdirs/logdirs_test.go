package logdirs

import (
	"slices"
	"testing"
)

func TestFailedDirHasRow(t *testing.T) {
	why := "disk error"
	rows := report{Brokers: []broker{{Broker: 1, LogDirs: []dir{{LogDir: "/a", Error: &why}}}}}.table().Rows
	if len(rows) != 1 || !slices.Contains(rows[0], any(why)) {
		t.Errorf("got %v", rows)
	}
}
