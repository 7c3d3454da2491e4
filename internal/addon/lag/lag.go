// Package lag says how far a group is behind: which offsets it has lost or will never receive, the age of its first
// unread record, and how long retention will leave that record alone. The commands, the console, the doctor and the
// metrics share this arithmetic.
//
//	backlog.go  the unread offsets of one partition
//	lag.go      the times of one partition, and those of several together
//	record.go   finds the first unread record in batches
//	text.go     how times are written
//	warning.go  when retention is close enough for a warning
package lag

// Quality says how much of a time was measured.
type Quality uint8

// The qualities. The zero value of a time is not measured.
const (
	Unmeasured Quality = iota
	Partial            // something was left out, so the truth may be worse
	Complete
)

// Age is how long the first unread record has waited. It is 0 if no record waits.
type Age struct {
	Ms      int64
	Quality Quality
}

// Seconds returns the nearest whole number.
func (a Age) Seconds() int64 { return (a.Ms + 500) / 1000 }

// Limit is the setting by which records are deleted.
type Limit string

// The limits.
const (
	NoLimit Limit = "" // retention deletes nothing that is unread
	ByTime  Limit = "retention.ms"
	BySize  Limit = "retention.bytes"
	Lost    Limit = "lost" // unread records have been deleted already
)

// Deadline is the time until retention may delete the first unread record, if the group reads no further.
// Only whole segments are deleted, so the record can stay longer.
type Deadline struct {
	Ms      int64
	Limit   Limit
	Quality Quality
}

// Seconds rounds down.
func (d Deadline) Seconds() int64 { return d.Ms / 1000 }

// Times is a lag in time.
type Times struct {
	Age      Age
	Deadline Deadline
}

// CaughtUp returns the times of a group for which no record waits.
func CaughtUp() Times { return Times{Age{Quality: Complete}, Deadline{Quality: Complete}} }

// Expiry is when a topic deletes records. A negative limit is none.
type Expiry struct {
	Known   bool
	Deletes bool // cleanup.policy includes delete
	Ms      int64
	Bytes   int64
}

// LimitsSize reports whether a deadline depends on the size of the log.
func (r Expiry) LimitsSize() bool { return r.Deletes && r.Bytes >= 0 }

const (
	// minTimestampMs is in 1973. Smaller timestamps are missing, or count seconds or something else.
	minTimestampMs = 100_000_000_000
	// maxSkewMs is how far a producer's clock may be ahead.
	maxSkewMs = 2_000
	// minRateWindowMs keeps one new batch from looking like a flood.
	minRateWindowMs = 10_000
	// foreverMs is a century. Limits beyond it are meant as none.
	foreverMs = 100 * 365 * dayMs
	dayMs     = 24 * 60 * 60 * 1000
)

// Measure returns the times of a backlog.
func Measure(b Backlog, r Expiry, nowMs int64) Times {
	waits := b.First.Offset < b.End
	var age Age
	if ts := b.First.TimestampMs; waits && b.First.Found && ts >= minTimestampMs && ts <= nowMs+maxSkewMs {
		age = Age{Ms: max(nowMs-ts, 0), Quality: Complete}
	}
	switch {
	case b.CountLost() > 0: // the deleted records were older than the first that is left
		return Times{older(age, Age{}), Deadline{Limit: Lost, Quality: Complete}}
	case !waits:
		return CaughtUp()
	case !r.Known:
		return Times{Age: age}
	case !r.Deletes:
		return Times{age, Deadline{Quality: Complete}}
	}
	return Times{age, earlier(deadlineByTime(age, r), deadlineBySize(b, age, r))}
}

func deadlineByTime(age Age, r Expiry) Deadline {
	switch {
	case r.Ms < 0 || r.Ms > foreverMs:
		return Deadline{Quality: Complete}
	case age.Quality == Unmeasured:
		return Deadline{}
	}
	return Deadline{Ms: max(r.Ms-age.Ms, 0), Limit: ByTime, Quality: Complete}
}

// deadlineBySize assumes that writes go on at their average rate since the first unread record.
func deadlineBySize(b Backlog, age Age, r Expiry) Deadline {
	switch {
	case r.Bytes < 0:
		return Deadline{Quality: Complete}
	case age.Quality == Unmeasured || b.BytesPerOffset <= 0:
		return Deadline{}
	}
	unread := b.BytesPerOffset * float64(b.End-b.First.Offset)
	bytesPerMs := unread / float64(max(age.Ms, minRateWindowMs))
	ms := max(float64(r.Bytes)-unread, 0) / bytesPerMs
	if ms > foreverMs {
		return Deadline{Quality: Complete}
	}
	return Deadline{Ms: int64(ms), Limit: BySize, Quality: Complete}
}

// Worst returns the largest age and the earliest deadline. Without parts, nothing is measured.
func Worst(parts ...Times) Times {
	if len(parts) == 0 {
		return Times{}
	}
	worst := parts[0]
	for _, t := range parts[1:] {
		worst = Times{older(worst.Age, t.Age), earlier(worst.Deadline, t.Deadline)}
	}
	return worst
}

func older(a, b Age) Age {
	ms := max(a.Ms, b.Ms)
	return Age{Ms: ms, Quality: combine(a.Quality, b.Quality, ms >= 1000)}
}

func earlier(a, b Deadline) Deadline {
	first := a
	if a.Limit == NoLimit || b.Limit == Lost || b.Limit != NoLimit && b.Ms < a.Ms {
		first = b
	}
	first.Quality = combine(a.Quality, b.Quality, first.Limit != NoLimit)
	return first
}

// combine returns the quality of two times together. A partial result counts only if it shows some trouble:
// "at least 0 seconds" would look like good news.
func combine(a, b Quality, showsTrouble bool) Quality {
	switch {
	case a == Complete && b == Complete:
		return Complete
	case showsTrouble:
		return Partial
	}
	return Unmeasured
}
