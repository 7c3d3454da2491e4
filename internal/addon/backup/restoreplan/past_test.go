package restoreplan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/registry"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testseed"
)

func TestUntilAgreesWithAModel(t *testing.T) {
	for seed := range testseed.Scale[uint64](12, 60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(t, seed)
			skews := []time.Duration{0}
			if seed%2 == 1 {
				skews = []time.Duration{0, 0, 0, 0, 0, 0, year, -year, 5 * modelStep}
			}
			var moments []modelPoint
			for run := range 9 {
				for range 1 + m.random.IntN(20) {
					m.change(skews)
					moments = append(moments, modelPoint{taken: m.now.Add(modelStep / 2), state: m.state.clone()})
					m.now = m.now.Add(modelStep)
				}
				var skew time.Duration
				if seed%3 == 0 && run%3 == 2 && run < 6 {
					skew = []time.Duration{year, -year}[m.random.IntN(2)]
				}
				m.backUp(skew)
				m.now = m.now.Add(modelStep)
			}
			for range 6 {
				m.checkMoment(moments[m.random.IntN(len(moments))])
			}
		})
	}
}

// verdict compares a restore with the cluster at its time.
type verdict struct {
	*model
	at    time.Time
	notes []string
	// around has the points from the last well-dated one before the time to the first after it.
	around []modelPoint
	base   *modelPoint // nil if there is no earlier point
}

func (m *model) checkMoment(moment modelPoint) {
	plan, past := planUntil(m.t, m.repository, moment.taken, Choice{})
	v := verdict{model: m, at: moment.taken, notes: slices.Concat(plan.Notes, plan.Warnings)}
	for _, p := range m.points {
		if !p.misdated && p.taken.Before(v.at) {
			v.around = nil
			v.base = &p
		}
		v.around = append(v.around, p)
		if !p.misdated && p.taken.After(v.at) {
			break
		}
	}
	hasMisdated := slices.ContainsFunc(v.around, func(p modelPoint) bool { return p.misdated })
	v.require(hasMisdated == v.isNamed("times of these points", ""), "the misdated points are named, and no others")
	for name, was := range moment.state {
		if len(v.listCopies(name, was.id)) == 0 {
			continue // no point has ever seen it
		}
		i := slices.IndexFunc(plan.Topics, func(t Topic) bool { return t.Name == name })
		v.require(i >= 0, "%s returns", name)
		if name == registry.Topic {
			v.checkSchemas(past, plan.Topics[i], was)
		} else {
			v.checkTopic(plan.Topics[i], was)
		}
	}
}

func (v verdict) require(holds bool, format string, args ...any) {
	v.t.Helper()
	if !holds {
		v.t.Fatalf("until %v, it is false that %s. The notes:\n%s",
			v.at, fmt.Sprintf(format, args...), strings.Join(v.notes, "\n"))
	}
}

func (v verdict) isNamed(sentence, name string) bool {
	return slices.ContainsFunc(v.notes, func(note string) bool {
		_, names, found := strings.Cut(note, sentence)
		return found && strings.Contains(names, name)
	})
}

func (v verdict) listCopies(name string, id uuid.UUID) (copies []modelTopic) {
	for _, p := range v.around {
		if p.state[name].id == id {
			copies = append(copies, p.state[name])
		}
	}
	return copies
}

func (v verdict) checkTopic(got Topic, was modelTopic) {
	copies := v.listCopies(got.Name, was.id)
	if got.Source.ID != was.id {
		v.require(v.isNamed(recreated, was.id.String()), "the other %s is named", got.Name)
		v.require(!v.hasGoodFirstRecord(copies, 0) || v.hasWrongClock(got.Name), "the right %s returns", got.Name)
		return
	}
	setting := got.Configs["flush.messages"]
	v.require(setting == copies[0].setting, "%s has its earliest setting", got.Name)
	isChanged := setting != copies[len(copies)-1].setting
	v.require(isChanged == v.isNamed(reconfigured, got.Name), "%s is named if its setting has changed", got.Name)
	if len(got.Source.Logs) != len(was.logs) {
		isSeen := len(copies[0].logs) != len(copies[len(copies)-1].logs)
		v.require(!isSeen || v.isNamed(grown, got.Name), "the new partitions of %s are named", got.Name)
		isLacking := len(got.Source.Logs) < len(was.logs) && v.hasGoodFirstRecord(copies, len(got.Source.Logs))
		v.require(!isLacking, "%s has its partitions", got.Name)
	}
	for i := range min(len(got.Source.Logs), len(was.logs)) {
		var held []modelLog
		for _, c := range copies {
			if i < len(c.logs) {
				held = append(held, c.logs[i])
			}
		}
		v.checkLog(got, i, was.logs[i], held)
	}
}

// hasGoodFirstRecord reports whether some partition from one on begins before the time, with a good clock.
func (v verdict) hasGoodFirstRecord(copies []modelTopic, from int) bool {
	logs := copies[0].logs
	return slices.ContainsFunc(logs[min(from, len(logs)):], func(l modelLog) bool {
		i := slices.IndexFunc(l.batches, func(b modelBatch) bool { return b.base+b.count > l.start })
		return i >= 0 && l.batches[i].skew == 0 && l.batches[i].written.Before(v.at)
	})
}

func (v verdict) hasWrongClock(name string) bool {
	for _, p := range v.around {
		for _, l := range p.state[name].logs {
			if slices.ContainsFunc(l.batches, func(b modelBatch) bool { return b.skew != 0 }) {
				return true
			}
		}
	}
	return false
}

func (v verdict) checkLog(got Topic, partition int, was modelLog, held []modelLog) {
	name := fmt.Sprintf("%s-%d", got.Name, partition)
	l := got.Source.Logs[partition]
	restored := map[int64]bool{}
	records := readRecords(v.t, v.repository, got, l.Partition, l.Start)
	var last modelLog
	if len(held) > 0 {
		last = held[len(held)-1]
	}
	for _, r := range records {
		isOwn := r.isMarker || string(r.Value) == fmt.Sprint(got.Source.ID[0], "@", r.Offset)
		v.require(isOwn, "%s has its own records", name)
		restored[r.Offset] = !last.isAdded(r)
	}
	v.checkOutcomes(name, last, records)
	if len(records) > 0 { // as a new leader asks
		i := v.random.IntN(len(records))
		rest := readRecords(v.t, v.repository, got, l.Partition, records[i].Offset)
		v.require(len(rest) == len(records)-i, "%s can be read from its record %d", name, i)
	}
	if len(held) == 0 {
		return
	}
	// Only a deletion can hide how an open transaction ended.
	isUndecided := v.isNamed(undecided, name)
	hasOpen := slices.ContainsFunc(held, func(l modelLog) bool { return l.isOpen(0) || l.isOpen(1) })
	v.require(!isUndecided || (hasOpen && last.start > 0), "the transactions of %s are decided", name)
	var skewed time.Duration // the least of the fast clocks since the base
	for _, b := range last.batches {
		isNew := v.base == nil || b.written.After(v.base.taken)
		for offset := b.base; offset < b.base+b.count; offset++ {
			isHeld := slices.ContainsFunc(held, func(l modelLog) bool { return l.start <= offset && offset < l.end })
			if isNew && isHeld && b.skew > 0 && (skewed == 0 || b.skew < skewed) {
				skewed = b.skew
			}
			switch {
			case b.written.After(v.at):
				v.require(!restored[offset] || b.skew != 0, "%s lacks the later offset %d", name, offset)
				isNoticed := v.base == nil || v.isNamed(keptEarly, name)
				v.require(!restored[offset] || isNoticed, "the slow clock in %s is named", name)
			case restored[offset], offset < was.start, isUndecided && isNew:
			case !isHeld:
				isExcused := v.base == nil || skewed > 0 || b.skew > 0
				v.require(isExcused || v.isNamed(lacksRecords, name), "the loss in %s is named", name)
			case b.skew == 0 && skewed > 0 && skewed < year:
				v.require(v.isNamed(droppedEarly, name), "the fast clock in %s is named", name)
			default: // only a record's own clock, or all clocks after a fast one, can hide it
				v.require(b.skew != 0 && skewed > 0, "%s has offset %d", name, offset)
			}
		}
	}
	isSound := !slices.ContainsFunc(last.batches, func(b modelBatch) bool { return b.skew != 0 })
	for _, sentence := range []string{keptLate, keptEarly, droppedEarly} {
		v.require(!isSound || !v.isNamed(sentence, name), "no clock is blamed in %s", name)
	}
	v.require(last.start > 0 || !v.isNamed(lacksRecords, name), "no loss is claimed in %s", name)
	for _, sentence := range []string{replacedBefore, replacedAfter} {
		v.require(!v.isNamed(sentence, name), "the copies of %s fit together", name)
	}
}

// copyAfresh writes a point whose one topic has these entries in a new series.
func copyAfresh(t *testing.T, r *backup.Repository, topic backup.Topic, ms, start int64, entries ...[]byte) {
	w, err := r.Begin(t.Context(), "old")
	must(t, err)
	l, err := w.Append(t.Context(), &topic, w.Restart(backup.Log{}, start), slices.Concat(entries...), 0)
	must(t, err)
	l.Current = time.UnixMilli(ms)
	topic.ID = uuid.UUID{1}
	topic.Replicas = 1
	topic.Logs = []backup.Log{l}
	p := &backup.Point{Summary: backup.Summary{Time: l.Current}, Topics: []backup.Topic{topic}}
	must(t, w.Commit(t.Context(), p))
}

func TestUntilJoinsTwoSeries(t *testing.T) {
	plain := func(base, count int64) []byte { return buildBatch(base, count, false) }
	txn := func(base, count int64) []byte { return buildBatch(base, count, true) }
	compact := values{keyPolicy: "compact"}
	hasty := values{keyPolicy: "compact", "delete.retention.ms": "1"}
	for name, test := range map[string]struct {
		configs    values
		start      int64
		later      [][]byte
		want, note string
	}{
		"the same records":  {nil, 0, [][]byte{plain(0, 2), txn(2, 1), txn(3, 0), plain(4, 5)}, "012C456", ""},
		"a trim":            {nil, 3, [][]byte{txn(3, 0), plain(4, 5)}, "012C456", ""},
		"a trimmed marker":  {nil, 5, [][]byte{plain(5, 4)}, "012A56", lacksRecords},
		"compaction":        {compact, 0, [][]byte{txn(3, 0), plain(4, 5)}, "012C456", ""},
		"a compacted value": {compact, 0, [][]byte{txn(3, 0), plain(5, 4)}, "012C56", lacksRecords},
		"a removed marker":  {hasty, 0, [][]byte{txn(5, 1), txn(6, 0)}, "012A", undecided},
		"an overlap":        {nil, 3, [][]byte{plain(1, 8)}, "012A", undecided},
		"an early rollback": {nil, 0, [][]byte{plain(0, 2), plain(2, 7)}, "0123456", replacedBefore},
		"a late rollback":   {nil, 0, [][]byte{plain(0, 2)}, "012A", replacedAfter},
	} {
		r := newModel(t, 0).repository
		topic := backup.Topic{Name: "t", ID: uuid.UUID{1}, Configs: test.configs}
		copyAfresh(t, r, topic, 35, 0, plain(0, 2), txn(2, 1))
		copyAfresh(t, r, topic, 200, test.start, test.later...)
		plan, _ := planUntil(t, r, time.UnixMilli(75), Choice{})
		notes := strings.Join(slices.Concat(plan.Notes, plan.Warnings), "\n")
		needsConsent := test.note != "" && test.note != replacedBefore
		isNoted := strings.Contains(notes, test.note) && (len(plan.Warnings) > 0) == needsConsent
		if got := readLog(t, r, plan.Topics[0], 0); got != test.want || !isNoted {
			t.Errorf("%s: got %q and %s", name, got, notes)
		}
	}
}

func TestUntilKeepsWhatAnEndedRunHad(t *testing.T) {
	for _, test := range []struct {
		finished time.Duration
		want     int
	}{{time.Second, 2}, {time.Hour, 1}} {
		m := newModel(t, 1)
		m.create("t", 1)
		m.write("t", 0, 1, 5*time.Minute)
		m.backUp(0)
		m.now = m.now.Add(time.Second)
		w, err := m.repository.Begin(t.Context(), "old")
		must(t, err)
		m.write("t", 0, 1, 5*time.Minute)
		p := *w.Previous
		p.Time = m.now
		p.Finished = m.now.Add(test.finished)
		topic := &p.Topics[0]
		topic.Logs[0], err = w.Append(t.Context(), topic, topic.Logs[0], m.state["t"].logs[0].batches[1].bytes, 0)
		must(t, err)
		must(t, w.Commit(t.Context(), &p))
		plan, _ := planUntil(t, m.repository, m.now.Add(time.Minute), Choice{})
		got := readRecords(t, m.repository, plan.Topics[0], 0, 0)
		if len(got) != test.want || !strings.Contains(strings.Join(plan.Warnings, ""), keptLate) {
			t.Errorf("a run of %v: got %d records and %q", test.finished, len(got), plan.Warnings)
		}
	}
}

func TestUntilReadsPastPointsFromTheFuture(t *testing.T) {
	m := newModel(t, 1)
	m.create("t", 1)
	for _, skew := range []time.Duration{0, 200 * year, 200 * year, 0} {
		m.write("t", 0, 1, 0)
		m.backUp(skew)
		m.now = m.now.Add(time.Hour)
	}
	plan, _ := planUntil(t, m.repository, m.now.Add(-90*time.Minute), Choice{})
	got := readRecords(t, m.repository, plan.Topics[0], 0, 0)
	if len(got) != 3 || !strings.Contains(strings.Join(plan.Warnings, ""), "not relied on: 2, 3.") {
		t.Errorf("got %d records and %q", len(got), plan.Warnings)
	}
}

func TestUntilAdvisesOnTheLastPoint(t *testing.T) {
	m := newModel(t, 1)
	origin := m.now
	m.create("t", 1)
	for range 3 {
		m.write("t", 0, 1, 0)
		m.backUp(0)
		m.now = m.now.Add(time.Hour)
	}
	h, err := m.repository.ReadHistory(t.Context())
	must(t, err)
	for _, test := range []struct {
		minutes time.Duration
		point   int64
		want    string
	}{
		{30, 1, "in between. Leave out --point and --at to use point 2"}, {30, 2, ""},
		{30, 3, "deleted since. Leave out --point and --at to use point 2"},
		{150, 3, "run weir backup first"}, {200, 3, "in the future"},
	} {
		until, err := LocateUntil(t.Context(), h, origin.Add(test.minutes*time.Minute), m.now)
		must(t, err)
		last, err := m.repository.ReadPoint(t.Context(), test.point)
		must(t, err)
		past, err := until.Rewind(t.Context(), m.repository, last, Choice{})
		must(t, err)
		notes := strings.Join(past.Plan(nil, Cluster{Brokers: 1}, m.now).Warnings, "\n")
		if !strings.Contains(notes, test.want) || (notes != "") != (test.want != "") {
			t.Errorf("%+v: got %s", test, notes)
		}
	}
}

func TestAnIDChoosesBetweenNamesakes(t *testing.T) {
	m := newModel(t, 1)
	for range 2 {
		m.create("t", 1)
		m.write("t", 0, 1, 0)
		m.backUp(0)
		m.now = m.now.Add(time.Hour)
	}
	for name, want := range map[string]byte{"t": 1, uuid.UUID{1}.String(): 1, uuid.UUID{2}.String(): 2} {
		plan, _ := planUntil(t, m.repository, m.now.Add(-90*time.Minute), Choice{Topics: []string{name}})
		if got := plan.Topics[0].Source.ID[0]; got != want {
			t.Errorf("%s chooses topic %d", name, got)
		}
	}
}

func TestUntilRestoresTheSchemasOfItsTime(t *testing.T) {
	first, second := buildSchema("t-value", 1, 1, "a", ""), buildSchema("t-value", 2, 2, "b", "")
	var entries [][]byte
	for i, r := range []registry.Record{
		first, second, {Key: first.Key}, {Key: second.Key}, buildSchema("t-value", 3, 3, "c", ""),
	} {
		o := batch.NewOptions()
		o.BaseOffset = int64(i)
		b := batch.NewBuilder(o)
		b.Append(int64(10*i+10), r.Key, r.Value, nil)
		entries = append(entries, b.Build())
	}
	r := newModel(t, 0).repository
	topic := backup.Topic{Name: registry.Topic, ID: uuid.UUID{1}, Configs: values{keyPolicy: "compact"}}
	copyAfresh(t, r, topic, 15, 0, entries[0])
	copyAfresh(t, r, topic, 99, 0, entries[1:]...)
	for ms, want := range map[int64]string{16: "1 (3)", 25: "1 2 (3)", 35: "2 (3)", 55: "3"} {
		plan, past := planUntil(t, r, time.UnixMilli(ms), Choice{})
		readRecords(t, r, plan.Topics[0], 0, 0)
		state, err := past.ReadSchemas(t.Context(), plan.Topics[0].Source)
		must(t, err)
		var got []string
		for v := range state.WithPrefix(registry.Subject{}) {
			got = append(got, fmt.Sprintf(map[bool]string{false: "%d", true: "(%d)"}[v.Deleted], v.ID))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("until %d ms, the ids are %q, want %q with the soft-deleted ones in brackets", ms, got, want)
		}
	}
}
