package perf

import (
	"fmt"
	"strings"
	"time"

	"weir/internal/ops/cli"
)

// DateFormat is how the tools print times unless --date-format says otherwise.
const DateFormat = "yyyy-MM-dd HH:mm:ss:SSS"

// Date writes times by a pattern of Java's SimpleDateFormat.
type Date []func(time.Time) string

// NewDate reads a pattern.
func NewDate(pattern string) (Date, error) {
	var d Date
	for i := 0; i < len(pattern); {
		c := pattern[i]
		n := 1
		for i+n < len(pattern) && pattern[i+n] == c {
			n++
		}
		i += n
		switch letter := c|' ' >= 'a' && c|' ' <= 'z'; {
		case c == '\'':
			end := strings.IndexByte(pattern[i:], '\'')
			if end < 0 {
				return nil, cli.Failf("Unterminated quote")
			}
			d = append(d, literal(pattern[i:i+end]))
			i += end + 1
		case !letter:
			d = append(d, literal(strings.Repeat(string(c), n)))
		default:
			f := field(c, n)
			if f == nil {
				return nil, cli.Failf("Illegal pattern character '%c'", c)
			}
			d = append(d, f)
		}
	}
	return d, nil
}

// Of is a time as text.
func (d Date) Of(t time.Time) string {
	var b strings.Builder
	for _, f := range d {
		b.WriteString(f(t))
	}
	return b.String()
}

func literal(s string) func(time.Time) string { return func(time.Time) string { return s } }

// field is what a letter that stands n times means, nil for none.
func field(letter byte, n int) func(time.Time) string {
	layout := func(short, long string) func(time.Time) string {
		if n >= 4 {
			short = long
		}
		return func(t time.Time) string { return t.Format(short) }
	}
	number := func(of func(time.Time) int) func(time.Time) string {
		return func(t time.Time) string { return fmt.Sprintf("%0*d", n, of(t)) }
	}
	switch letter {
	case 'y', 'u':
		if n == 2 {
			return layout("06", "")
		}
		return number(time.Time.Year)
	case 'M', 'L':
		if n >= 3 {
			return layout("Jan", "January")
		}
		return number(func(t time.Time) int { return int(t.Month()) })
	case 'd':
		return number(time.Time.Day)
	case 'D':
		return number(time.Time.YearDay)
	case 'H':
		return number(time.Time.Hour)
	case 'k':
		return number(func(t time.Time) int { return (t.Hour()+23)%24 + 1 })
	case 'h':
		return number(func(t time.Time) int { return (t.Hour()+11)%12 + 1 })
	case 'K':
		return number(func(t time.Time) int { return t.Hour() % 12 })
	case 'm':
		return number(time.Time.Minute)
	case 's':
		return number(time.Time.Second)
	case 'S':
		return number(func(t time.Time) int { return t.Nanosecond() / int(time.Millisecond) })
	case 'E':
		return layout("Mon", "Monday")
	case 'a':
		return layout("PM", "PM")
	case 'z':
		return layout("MST", "MST")
	case 'Z':
		return layout("-0700", "-0700")
	case 'X':
		return layout([]string{"Z07", "Z0700", "Z07:00"}[min(n, 3)-1], "Z07:00")
	}
	return nil
}
