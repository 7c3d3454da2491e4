package balance

import (
	"slices"
	"strings"

	"weir/internal/common/base/meaning"
)

// A broker has one rate for all moves, so a run shares it with those of weir move (package moving), and whichever ends
// last removes it. These are the names of that package's records that a run has to know.
const (
	CopyRecord = "copy"
	RateRecord = "rate"
)

// MoveKey returns the cluster-wide broker default that holds a record of weir move.
func MoveKey(fields ...string) string {
	return meaning.MovePrefix + strings.Join(fields, ".")
}

// leaveRates removes the rates that the run or weir move has set, or leaves them to the moves of weir move.
func (rec RunRecord) leaveRates(defaults map[string]string) (edits []Edit) {
	isNeeded, copies := false, MoveKey(CopyRecord, "")
	for key := range defaults {
		isNeeded = isNeeded || strings.HasPrefix(key, copies)
	}
	for _, s := range []Side{LeaderSide, FollowerSide} {
		value := defaults[s.RateKey()]
		shared := MoveKey(RateRecord, string(s), value)
		_, isShared := defaults[shared]
		isOwn := slices.Contains(rec.rates, rate{s, value})
		switch {
		case isNeeded && isOwn:
			edits = append(edits, record(shared))
		case !isNeeded && isShared:
			edits = append(edits, Edit{Key: s.RateKey()}, Edit{Key: shared})
		case isOwn:
			edits = append(edits, Edit{Key: s.RateKey()})
		}
	}
	return edits
}
