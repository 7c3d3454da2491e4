package lag

// NotMeasured stands for a time of the quality Unmeasured.
const NotMeasured = "not measured"

// Style is how a terminal or a page writes times.
type Style struct {
	Seconds         func(int64) string
	AtLeast, AtMost string // put before a partial time
	NoDeadline      string
}

// FormatAge returns the text of an age.
func (s Style) FormatAge(a Age) string {
	switch a.Quality {
	case Unmeasured:
		return NotMeasured
	case Partial:
		return s.AtLeast + s.Seconds(a.Seconds())
	default:
		return s.Seconds(a.Seconds())
	}
}

// FormatDeadline returns the text of a deadline, without its limit.
func (s Style) FormatDeadline(d Deadline) string {
	switch {
	case d.Quality == Unmeasured:
		return NotMeasured
	case d.Limit == NoLimit:
		return s.NoDeadline
	case d.Limit == Lost:
		return "already lost"
	case d.Quality == Partial && d.Seconds() > 0:
		return s.AtMost + s.Seconds(d.Seconds())
	}
	return s.Seconds(d.Seconds())
}
