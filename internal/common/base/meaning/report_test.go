package meaning

import (
	"strings"
	"testing"
)

func TestReadReport(t *testing.T) {
	const key Report[int] = ReportLimits
	for name, c := range map[string]struct {
		values            map[string]string
		want              int
		isIn, isMalformed bool
	}{
		"present":     {values: map[string]string{ReportLimits: "3"}, want: 3, isIn: true},
		"absent":      {values: map[string]string{ReportClock: "3"}, want: -1},
		"no response": {want: -1},
		"empty":       {values: map[string]string{ReportLimits: ""}, want: -1, isIn: true, isMalformed: true},
		"other type":  {values: map[string]string{ReportLimits: "[]"}, want: -1, isIn: true, isMalformed: true},
	} {
		got := -1
		err := key.Read(c.values, &got)
		if got != c.want || key.IsIn(c.values) != c.isIn || (err != nil) != c.isMalformed {
			t.Errorf("%s: got %d, %t and %v", name, got, key.IsIn(c.values), err)
		}
		if err != nil && !strings.HasPrefix(err.Error(), ReportLimits+": ") {
			t.Errorf("%s: the error does not name the key: %v", name, err)
		}
	}
}
