package epoch

import (
	"math"
	"slices"
	"testing"
)

func TestBegin(t *testing.T) {
	base := []Entry{{1, 10}, {2, 20}, {4, 40}}
	for name, c := range map[string]struct {
		epoch int32
		start int64
		want  []Entry
	}{
		"next":                         {5, 50, []Entry{{1, 10}, {2, 20}, {4, 40}, {5, 50}}},
		"the same":                     {4, 40, base},
		"the same, later":              {4, 45, base},
		"the same, earlier":            {4, 30, []Entry{{1, 10}, {2, 20}, {4, 30}}},
		"next at the start of a known": {5, 40, []Entry{{1, 10}, {2, 20}, {5, 40}}},
		"next below a known":           {5, 15, []Entry{{1, 10}, {5, 15}}},
		"lower epoch, later":           {3, 50, []Entry{{1, 10}, {2, 20}, {3, 50}}},
		"lower epoch, earlier":         {2, 5, []Entry{{2, 5}}},
		"below everything":             {0, 0, []Entry{{0, 0}}},
		"no epoch":                     {-1, 50, base},
		"no offset":                    {5, -1, base},
		"an earlier epoch again":       {2, 50, []Entry{{1, 10}, {2, 50}}},
	} {
		h := Build(base)
		if got := h.Begin(Entry{c.epoch, c.start}); !slices.Equal(got, c.want) || !slices.Equal(h, base) {
			t.Errorf("%s: %v from %v, want %v", name, got, h, c.want)
		}
	}
}

func TestMatch(t *testing.T) {
	h, unknown := History{{1, 10}, {2, 20}, {4, 40}}, End{-1, -1, false}
	for epoch, want := range map[int32]End{
		-1: unknown,
		0:  {0, 10, true},
		1:  {1, 20, false},
		2:  {2, 40, false},
		3:  {2, 40, false},
		4:  {4, 100, false},
		5:  unknown,
	} {
		if got := h.Match(epoch, 100); got != want {
			t.Errorf("epoch %d: %+v, want %+v", epoch, got, want)
		}
		if got := History(nil).Match(epoch, 100); got != unknown {
			t.Errorf("epoch %d in an empty history: %+v", epoch, got)
		}
	}
}

func TestAt(t *testing.T) {
	h := History{{1, 10}, {2, 20}, {4, 40}}
	for offset, want := range map[int64]int32{9: -1, 10: 1, 19: 1, 20: 2, 39: 2, math.MaxInt64: 4} {
		if e, ok := h.At(offset); e != want || ok != (want >= 0) {
			t.Errorf("epoch at %d: %d, want %d", offset, e, want)
		}
	}
}

func TestParts(t *testing.T) {
	all := History{{1, 10}, {2, 20}, {4, 40}}
	for end, want := range map[int64]History{0: nil, 10: nil, 11: all[:1], 20: all[:1], 40: all[:2], 41: all} {
		if got := all.Below(end); !slices.Equal(got, want) {
			t.Errorf("below %d: %v, want %v", end, got, want)
		}
	}
	for start, want := range map[int64]History{0: all, 10: all, 15: {{1, 15}, {2, 20}, {4, 40}}, 20: all[1:], 30: {{2, 30}, {4, 40}}, 99: {{4, 99}}} {
		if got := all.From(start); !slices.Equal(got, want) {
			t.Errorf("from %d: %v, want %v", start, got, want)
		}
	}
	if got := History(nil).From(5); len(got) != 0 {
		t.Errorf("an empty history from 5: %v", got)
	}
}

func TestEntriesOfAFile(t *testing.T) {
	for name, c := range map[string]struct{ file, want []Entry }{
		"an epoch without records": {[]Entry{{1, 10}, {2, 20}, {3, 20}}, []Entry{{1, 10}, {3, 20}}},
		"a repeated epoch":         {[]Entry{{1, 10}, {1, 20}}, []Entry{{1, 10}}},
		"a falling epoch":          {[]Entry{{1, 10}, {3, 20}, {2, 30}}, []Entry{{1, 10}, {2, 30}}},
		"negative numbers":         {[]Entry{{-1, 0}, {1, -1}, {2, 5}}, []Entry{{2, 5}}},
	} {
		if got := Build(c.file); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
