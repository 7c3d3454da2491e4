package cli

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Progress tells on a terminal how far long work has come, at which rate, and how long it will still take. Elsewhere it
// prints nothing: logs are not to fill with it.
type Progress struct {
	e     *Env
	what  string // the unit: "records"; "bytes" are shown as kB, MB and so on
	total int64  // 0: unknown
	start time.Time
	shown time.Time
}

// progressEvery is how often the line is drawn anew.
const progressEvery = 200 * time.Millisecond

// Progress begins to tell of total units of work.
func (e *Env) Progress(what string, total int64) *Progress {
	return &Progress{e: e, what: what, total: total, start: time.Now()}
}

// At says that so many units are done.
func (p *Progress) At(done int64) {
	now := time.Now()
	if !p.e.Live || now.Sub(p.shown) < progressEvery {
		return
	}
	p.shown = now
	fmt.Fprintf(p.e.Stderr, "\r\x1b[K%s", p.line(done, now.Sub(p.start)))
}

func (p *Progress) line(done int64, took time.Duration) string {
	rate := float64(done) / max(took.Seconds(), 0.001)
	amount, unit := func(n int64) string { return strconv.FormatInt(n, 10) }, " "+p.what
	if p.what == "bytes" {
		amount, unit = Size, ""
	}
	if p.total <= 0 {
		return fmt.Sprintf("%s%s, %s/s", amount(done), unit, amount(int64(rate)))
	}
	text := fmt.Sprintf("%3d %%  %s of %s%s, %s/s", done*100/p.total, amount(done), amount(p.total), unit, amount(int64(rate)))
	if rate > 0 && done < p.total {
		left := time.Duration(float64(p.total-done) / rate * float64(time.Second))
		text += ", " + left.Round(time.Second).String() + " left"
	}
	return text
}

// End takes the line away.
func (p *Progress) End() {
	if !p.shown.IsZero() {
		fmt.Fprint(p.e.Stderr, "\r\x1b[K")
	}
}

// Status shows on a terminal what is being waited for, in place of the status before; "" takes the line away.
func (e *Env) Status(text string) {
	if e.Live {
		fmt.Fprint(e.Stderr, "\r\x1b[K", text)
	}
}

// Size is a number of bytes as people say it.
func Size(bytes int64) string {
	const unit = 1000
	value, at := float64(bytes), 0
	names := []string{"B", "kB", "MB", "GB", "TB", "PB"}
	for value >= unit && at < len(names)-1 {
		value, at = value/unit, at+1
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", value), ".0") + " " + names[at]
}
