// Package amount reads sizes, durations, times and percentages as people write them: "10TB", "50MB/s", "7d", "25%".
package amount

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// units of bytes: of a thousand, as disks are sold, and of 1024.
var units = []struct {
	name string
	size float64
}{
	{"PiB", 1 << 50}, {"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10},
	{"PB", 1e15}, {"TB", 1e12}, {"GB", 1e9}, {"MB", 1e6}, {"kB", 1e3}, {"B", 1},
}

// Bytes reads "10TB", "1.5 GiB", "50MB/s", and bits: "10Gbit/s", "10Gbps".
type Bytes float64

// Set implements pflag.Value.
func (b *Bytes) Set(text string) error {
	s := strings.TrimSuffix(strings.ReplaceAll(text, " ", ""), "/s")
	if number, ok := strings.CutSuffix(s, "b"); ok {
		return fmt.Errorf("%q: write %sB for bytes or %[2]sbit for bits", text, number)
	}
	perByte := 1.0
	for _, bits := range []string{"bit", "bps"} {
		if number, ok := strings.CutSuffix(s, bits); ok {
			s, perByte = number+"B", 8
		}
	}
	for _, u := range units {
		if len(s) > len(u.name) && strings.EqualFold(s[len(s)-len(u.name):], u.name) {
			n, err := positive(s[:len(s)-len(u.name)])
			*b = Bytes(n * u.size / perByte)
			return err
		}
	}
	return fmt.Errorf("%q: a number with B, kB, MB, GB, TB or PB (KiB … PiB: of 1024); example: 10TB", text)
}

func (b *Bytes) String() string {
	if *b == 0 {
		return ""
	}
	return FormatBytes(float64(*b))
}

// Type implements pflag.Value.
func (*Bytes) Type() string { return "size" }

// IsThrottle reports whether b, as bytes per second, is between 1B/s and 1PB/s.
func (b *Bytes) IsThrottle() bool { return *b >= 1 && *b <= 1e15 }

// Span reads "7d", "12h", "90m". It counts seconds.
type Span float64

// Duration converts a span. It stops at a century, because a longer one could overflow.
func (p *Span) Duration() time.Duration {
	return time.Duration(float64(min(*p, Century)) * float64(time.Second))
}

// Century is the longest span that commands wait for or look back over.
const Century Span = 100 * 365 * 86400

// Set implements pflag.Value.
func (p *Span) Set(text string) error {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := positive(days)
		*p = Span(n * 86400)
		return err
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		return fmt.Errorf("%q: a number with d, h, m or s; example: 7d", text)
	}
	*p = Span(d.Seconds())
	return nil
}

func (p *Span) String() string {
	if *p == 0 {
		return ""
	}
	return FormatSpan(float64(*p))
}

// Type implements pflag.Value.
func (*Span) Type() string { return "time" }

// Part reads "25%" and "0.25".
type Part float64

// Set implements pflag.Value.
func (p *Part) Set(text string) error {
	s, percent := strings.CutSuffix(text, "%")
	n, err := strconv.ParseFloat(strings.TrimSpace(s), 64)
	if err != nil || !(n >= 0 && n <= 1e6) || !percent && n >= 1 {
		return fmt.Errorf("%q: a percentage with its sign, or a fraction below 1; example: 25%%", text)
	}
	if percent {
		n /= 100
	}
	*p = Part(n)
	return nil
}

func (p *Part) String() string { return fmt.Sprintf("%g%%", float64(*p)*100) }

// Type implements pflag.Value.
func (*Part) Type() string { return "part" }

func positive(text string) (float64, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n > 0 && n <= 1e12) {
		return 0, fmt.Errorf("%q is not a positive number", text)
	}
	return n, nil
}

// FormatBytes writes a size in units of a thousand.
func FormatBytes(n float64) string {
	for _, u := range units[5:] {
		if math.Abs(n) >= u.size {
			return strings.TrimSuffix(fmt.Sprintf("%.1f", n/u.size), ".0") + " " + u.name
		}
	}
	return "0 B"
}

// FormatSpan writes a number of seconds in its two largest units: 250 ms, 12 s, 3 min 5 s, 2 d 4 h.
func FormatSpan(seconds float64) string {
	ms := int64(min(math.Round(seconds*1000), 1<<62))
	if ms == 0 {
		return "0 s"
	}
	for i, u := range spanUnits[:len(spanUnits)-1] {
		if ms < u.ms {
			continue
		}
		text, next := fmt.Sprint(ms/u.ms, " ", u.name), spanUnits[i+1]
		if rest := ms % u.ms / next.ms; rest > 0 && next.ms > 1 {
			text += fmt.Sprint(" ", rest, " ", next.name)
		}
		return text
	}
	return fmt.Sprint(ms, " ms")
}

// Roughly is FormatSpan for an estimate, which it rounds to the largest unit of which there are at least two.
func Roughly(seconds float64) string {
	unit := 1.0
	for _, u := range spanUnits[:len(spanUnits)-1] {
		unit = float64(u.ms / 1000)
		if seconds >= 2*unit {
			break
		}
	}
	return FormatSpan(math.Round(seconds/unit) * unit)
}

var spanUnits = []struct {
	name string
	ms   int64
}{{"d", 86_400_000}, {"h", 3_600_000}, {"min", 60_000}, {"s", 1000}, {"ms", 1}}
