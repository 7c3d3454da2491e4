package load

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// makeHistory has a round of one writer for each letter, a second apart. Its records are acknowledged (k) or not (?), or are in a
// transaction that is committed (c), aborted (a) or in doubt (d). A record's number is its offset.
func makeHistory(t *testing.T, c Config, rounds string) *history {
	c.Partitions = cmp.Or(c.Partitions, 1)
	h := newHistory(new(c.withDefaults()))
	for i, letter := range rounds {
		ids := h.beginRound(0, time.Unix(int64(i), 0))
		if letter == '?' {
			continue
		}
		for _, id := range ids {
			wantKind(t, h.acknowledge(id, int64(id.number)), nil)
		}
		switch letter {
		case 'c':
			h.commit(ids)
		case 'd':
			h.roundOf(ids[0]).outcome = inDoubt
		}
	}
	return h
}

// checkReads checks reads that are separated by "|". A record is "[partition:]number[@offset]", and "2-5" is a range of numbers.
func checkReads(h *history, v View, reads string) error {
	number := func(s string) int { n, _ := strconv.Atoi(s); return n }
	for read := range strings.SplitSeq(reads, "|") {
		c, ends := newChecker(h, v, slices.Clone(h.required)), slices.Clone(h.ends)
		for _, word := range strings.Fields(read) {
			partition := 0
			if p, rest, ok := strings.Cut(word, ":"); ok {
				partition, word = number(p), rest
			}
			word, offset, _ := strings.Cut(word, "@")
			first, last, _ := strings.Cut(word, "-")
			for n := number(first); n <= number(cmp.Or(last, first)); n++ {
				r := h.makeRecord(recordID{partition, 0, n})
				r.Offset = int64(number(cmp.Or(offset, strconv.Itoa(n))))
				if err := c.check(r, time.Unix(int64(len(h.rounds[0])), 0)); err != nil {
					return err
				}
			}
		}
		if err := c.checkEnd(ends); err != nil {
			return err
		}
	}
	return nil
}

func wantKind(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCheckerFindsPlantedViolations(t *testing.T) {
	var (
		strict       Config
		failing      = Config{Writers: []Writer{{MayFail: true}}}
		plain        = Config{Writers: []Writer{{Plain: true, MayFail: true}}}
		txn          = Config{Writers: []Writer{{TransactionalID: "x", MayFail: true}}}
		wideTxn      = Config{Writers: txn.Writers, Partitions: 2}
		compacted    = Config{Compacted: true}
		compactedTxn = Config{Writers: txn.Writers, Compacted: true}
		expiring     = Config{Retention: 3 * time.Second}
		own          View
		group        = View{Group: "g"}
		copied       = View{Copy: "out"}
	)
	for name, c := range map[string]struct {
		config        Config
		view          View
		rounds, reads string
		want          error
	}{
		"intact":                        {strict, own, "kkk?", "0-2 | 0-3", nil},
		"lost head":                     {strict, own, "kkk", "1 2", errLost},
		"lost middle":                   {strict, own, "kkk", "0 2@1", errLost},
		"lost tail":                     {strict, own, "kkk", "0 1", errLost},
		"lost before its ack":           {strict, own, "k??", "0 2@1", errLost},
		"lost after it was read":        {strict, own, "k?", "0 1 | 0", errLost},
		"stored twice":                  {strict, own, "kk", "0 1 1@2", errRepeated},
		"delivered twice":               {strict, own, "kk", "0 1 1", errRepeated},
		"invented":                      {strict, own, "kk", "0-2", errInvented},
		"failed and absent":             {failing, own, "k??", "0 2@1", nil},
		"reordered":                     {failing, own, "k??", "0 2@1 1@2", errReordered},
		"gap in the offsets":            {failing, own, "k??", "0 2", errLost},
		"plain, repeated and reordered": {plain, own, "k??", "0 2@1 1@2 2@3", nil},
		"plain, overwritten":            {plain, own, "kk?", "0 2@1 1@2", errLost},
		"plain, lost repetition":        {plain, own, "k", "0 0@1 | 0", errLost},
		"moved":                         {txn, own, "cc", "0 1@2", errMoved},
		"aborted and hidden":            {txn, own, "caca", "0 2", nil},
		"aborted but visible":           {txn, own, "cac", "0-2", errAborted},
		"committed but hidden":          {txn, own, "ccc", "0 2", errLost},
		"in doubt and visible":          {wideTxn, own, "dc", "0-1 1:0-1", nil},
		"in doubt and hidden":           {wideTxn, own, "dc", "1 1:1", nil},
		"partial, first visible":        {wideTxn, own, "dc", "0-1 1:1", errPartial},
		"partial, first hidden":         {wideTxn, own, "dc", "1 1:0-1", errPartial},
		"partial at the end":            {wideTxn, own, "d", "0 | 0", errLost},
		"expired":                       {expiring, own, "kkkk", "2 3", nil},
		"expired early":                 {expiring, own, "kkkk", "3", errLost},
		"compacted":                     {compacted, own, strings.Repeat("k", 20), "4-19", nil},
		"last value lost":               {compacted, own, strings.Repeat("k", 20), "4 6-19", errLost},
		"tombstone removed":             {compacted, own, strings.Repeat("k", 23), "4 6-20 22", nil},
		"deleted value alive":           {compacted, own, strings.Repeat("k", 23), "4-20 22", errLost},
		"superseded by an abort":        {compactedTxn, own, strings.Repeat("c", 17) + "a", "2-16", errLost},
		"group rewinds":                 {strict, group, "kkk", "0 1 0-2", nil},
		"group skips":                   {strict, group, "kkk", "0 2", errLost},
		"group gets a stored duplicate": {strict, group, "kk", "0 1 1@2", errRepeated},
		"copy at other offsets":         {strict, copied, "kk", "0@3 1@7", nil},
		"copy with a gap":               {strict, copied, "kkk", "0@3 2@7", errLost},
		"copy with a duplicate":         {strict, copied, "kk", "0@3 1@4 1@7", errRepeated},
	} {
		t.Run(name, func(t *testing.T) {
			wantKind(t, checkReads(makeHistory(t, c.config, c.rounds), c.view, c.reads), c.want)
		})
	}
}

func TestCheckerComparesContent(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(*kgo.Record)
		want   error
	}{
		"none":      {func(*kgo.Record) {}, nil},
		"value":     {func(r *kgo.Record) { r.Value[40] ^= 1 }, errCorrupted},
		"no value":  {func(r *kgo.Record) { r.Value = nil }, errCorrupted},
		"key":       {func(r *kgo.Record) { r.Key = nil }, errCorrupted},
		"headers":   {func(r *kgo.Record) { r.Headers = nil }, errCorrupted},
		"label":     {func(r *kgo.Record) { r.Value[0] = 'x' }, errInvented},
		"partition": {func(r *kgo.Record) { r.Partition = 1 }, errInvented},
	} {
		t.Run(name, func(t *testing.T) {
			h := makeHistory(t, Config{Partitions: 2, Compacted: true, Size: 50}, "kk")
			r := h.makeRecord(recordID{number: 1})
			r.Offset = 1
			c.damage(r)
			wantKind(t, newChecker(h, View{}, nil).check(r, time.Time{}), c.want)
		})
	}
}

func TestContradictoryAcknowledgements(t *testing.T) {
	wantKind(t, makeHistory(t, Config{}, "k?").acknowledge(recordID{number: 1}, 2), errMoved)

	h := makeHistory(t, Config{Writers: []Writer{{}, {}}}, "k??")
	wantKind(t, h.acknowledge(h.beginRound(1, time.Time{})[0], 0), errLost)
	wantKind(t, errors.Join(h.acknowledge(recordID{number: 1}, 2), h.acknowledge(recordID{number: 2}, 1)), nil)
	wantKind(t, checkReads(h, View{}, "0 2@1 1@2"), errReordered)
}
