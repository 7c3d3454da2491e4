package traffic

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"weir/internal/common/protocol/uuid"
)

const (
	// Period is how often Rotate must be called.
	Period = 5 * time.Second
	// recentPeriods make up "now". The newest is incomplete.
	recentPeriods = 3
	// History has periods of five minutes, for an hour.
	historyPeriodMs, historyPeriods = 5 * 60_000, 13
	// minBeforeMs is more than one period, of which a client that has just begun may have filled only a little.
	minBeforeMs = int64(Period/time.Millisecond) * 3 / 2

	maxRows, maxHistoryRows, maxReportTopics = 1024, 512, 500
	// manyIDs is the number of short-lived ids from which one user at one address is taken to invent them.
	manyIDs = 10
)

// ClockReading is a time on both clocks. Only the monotonic one decides anything.
type ClockReading struct{ MonotonicMs, WallMs int64 }

// Access is a way of using a topic.
type Access struct {
	Topic uuid.UUID
	Write bool
}

// Transfer is the bytes of one access.
type Transfer struct {
	Name  string // of the topic
	Bytes int64
	// Passive marks a look at the records that does not keep the topic in use, such as a backup.
	Passive bool
}

// Sample is what one connection has done since its last sample.
type Sample struct {
	Source
	Library string
	Counts
	APIs   []API
	Topics map[Access]Transfer
}

type period struct {
	startMs int64
	rows    rows
}

// Table is one broker's accounting. Its memory is bounded, apart from a fixed amount for each topic.
type Table struct {
	recent  []period // the oldest first
	history []period // likewise; they have only Row.Before
	number  int64    // of the newest recent period

	topics    map[uuid.UUID]*topic
	users     int // in all topics
	offenders int // likewise
	uses      int64
	sinceMs   int64
	brokers   []int32
}

// NewTable returns a table that watches from now on.
func NewTable(now ClockReading) *Table {
	return &Table{
		recent: []period{{now.MonotonicMs, rows{}}}, topics: map[uuid.UUID]*topic{}, sinceMs: now.MonotonicMs,
	}
}

// Add counts a sample, and keeps none of its memory but the strings.
func (t *Table) Add(s *Sample, now ClockReading) {
	current := t.recent[len(t.recent)-1].rows
	row := current.find(s.Source)
	row.add(&Row{Library: s.Library, Now: s.Counts, APIs: s.APIs})
	for access, transfer := range s.Topics {
		t.recordAccess(s.Client, access, transfer, now)
		switch {
		case transfer.Bytes == 0:
		case access.Write:
			row.addTopic(TopicBytes{Topic: transfer.Name, Written: transfer.Bytes})
		default:
			row.addTopic(TopicBytes{Topic: transfer.Name, Read: transfer.Bytes})
		}
	}
	if len(current) > 2*maxRows {
		current.trim(maxRows)
	}
}

// Rotate begins a new period.
func (t *Table) Rotate(now ClockReading) {
	t.number++
	t.recent = append(t.recent, period{now.MonotonicMs, rows{}})
	if len(t.recent) <= recentPeriods {
		return
	}
	old := t.recent[0]
	t.recent = slices.Delete(t.recent, 0, 1)
	if len(t.history) == 0 || old.startMs-t.history[len(t.history)-1].startMs >= historyPeriodMs {
		t.history = append(t.history, period{old.startMs, rows{}})
	}
	if len(t.history) > historyPeriods {
		t.history = slices.Delete(t.history, 0, 1)
	}
	newest := t.history[len(t.history)-1]
	for source, row := range old.rows {
		newest.rows.find(source).AddBefore(row.Now, old.startMs-newest.startMs)
	}
	newest.rows.trim(maxHistoryRows)
}

// Report is a broker's load. Its size is bounded, and its rows add up to all requests.
type Report struct {
	// NowMs is the length of the period that Row.Now and Topics cover: the last 10 to 15 seconds.
	NowMs int64 `json:"nowMs"`
	// PeriodsMs divides NowMs, the oldest period first.
	PeriodsMs [recentPeriods]int64 `json:"periodsMs"`
	// BeforeMs is the length of the period that Row.Before covers, or 0 if there is none yet. It is the oldest one
	// that the broker remembers, and began BeforeAgeMs ago.
	BeforeMs    int64 `json:"beforeMs"`
	BeforeAgeMs int64 `json:"beforeAgeMs"`
	// Rows and Topics begin with the heaviest.
	Rows   []*Row       `json:"rows"`
	Topics []TopicBytes `json:"topics"`
	// Offenders begins with the most recent.
	Offenders []Offender `json:"offenders,omitempty"`
}

// Open is the open connections of one source.
type Open struct {
	Connections int
	Library     string
}

// Report returns the load without what ListTopics and ListOffenders return.
func (t *Table) Report(open map[Source]Open, now ClockReading) Report {
	report := Report{NowMs: max(now.MonotonicMs-t.recent[0].startMs, 1)}
	all := rows{}
	for source, o := range open {
		all.find(source).add(&Row{Connections: o.Connections, Library: o.Library})
	}
	known := slices.Concat(t.history, t.recent)
	if len(t.history) > 0 && known[1].startMs-known[0].startMs >= minBeforeMs {
		report.BeforeMs, report.BeforeAgeMs = known[1].startMs-known[0].startMs, now.MonotonicMs-known[0].startMs
		for source, row := range t.history[0].rows {
			all.find(source).add(row)
		}
	}
	for i, p := range t.recent {
		endMs := now.MonotonicMs
		if i+1 < len(t.recent) {
			endMs = t.recent[i+1].startMs
		}
		report.PeriodsMs[i] = endMs - p.startMs
		for source, row := range p.rows {
			sum := all.find(source)
			sum.add(row)
			sum.ByPeriod[i] += row.Now.Requests
		}
	}
	all.joinShortLived()
	all.trim(maxRows)
	report.Rows = all.rank()
	return report
}

// joinShortLived adds up the ids that a client has invented, each for one connection or request.
func (t rows) joinShortLived() {
	bySender := map[Source][]*Row{}
	for _, r := range t {
		hasLasted := r.Now.Connects == 0 && r.Now.Requests > 1 // its connection is older than the report
		if r.Connections == 0 && r.Now.Connects <= 1 && !hasLasted && !r.ManyIDs {
			sender := r.generalize(withoutID)
			bySender[sender] = append(bySender[sender], r)
		}
	}
	for _, list := range bySender {
		if len(list) < manyIDs {
			continue
		}
		for _, r := range list {
			t.generalize(r, withoutID)
		}
	}
}

// IsSteady reports whether a row's requests have gone on throughout the report's time, unlike those of a burst.
// It returns false until the broker has run for a whole such time.
func (r *Report) IsSteady(row *Row) bool {
	// A period that has just begun may have no requests by chance.
	const minPeriodMs, maxDip = 500, 5
	if r.NowMs < (recentPeriods-1)*Period.Milliseconds()-minPeriodMs {
		return false
	}
	for i, ms := range r.PeriodsMs {
		if ms >= minPeriodMs && maxDip*row.ByPeriod[i]*r.NowMs < row.Now.Requests*ms {
			return false
		}
	}
	return true
}

// MeasureBeforeMs returns the time that a row's Before covers. It returns 0 for a row that is new: one that has no
// past, too little for a rate, or that appeared in the later half of all that the broker remembers.
func (r *Report) MeasureBeforeMs(row *Row) int64 {
	ms := r.BeforeMs - row.BeforeLateMs
	isNew := row.BeforeLateMs > 0 && (ms < minBeforeMs || 2*row.BeforeLateMs > r.BeforeAgeMs)
	if isNew || row.Before == (Counts{}) {
		return 0
	}
	return ms
}

// HideTopics removes the topics that a viewer may not see. The rows keep their sums.
func (r *Report) HideTopics(sees func(topic string) bool) {
	isHidden := func(t TopicBytes) bool { return !sees(t.Topic) }
	r.Topics = slices.DeleteFunc(r.Topics, isHidden)
	r.Offenders = slices.DeleteFunc(r.Offenders, func(o Offender) bool { return !sees(o.Topic) })
	for _, row := range r.Rows {
		row.Topics = slices.DeleteFunc(row.Topics, isHidden)
	}
}

// ParseReport decodes a broker's Report.
func ParseReport(text string) (Report, error) {
	var r Report
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return Report{}, err
	}
	if r.NowMs <= 0 || r.BeforeMs < 0 || slices.Contains(r.Rows, nil) {
		return Report{}, errors.New("the report is incomplete")
	}
	return r, nil
}
