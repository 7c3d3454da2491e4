package cli

import (
	"fmt"
	"strconv"
	"time"

	"weir/internal/ops/cli/amount"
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
	format, unit := func(n int64) string { return strconv.FormatInt(n, 10) }, " "+p.what
	if p.what == "bytes" {
		format, unit = Size, ""
	}
	if p.total <= 0 {
		return fmt.Sprintf("%s%s, %s/s", format(done), unit, format(int64(rate)))
	}
	text := fmt.Sprintf("%3d %%  %s of %s%s, %s/s", done*100/p.total, format(done), format(p.total), unit,
		format(int64(rate)))
	if rate > 0 && done < p.total {
		text += ", " + amount.Roughly(float64(p.total-done)/rate) + " left"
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
func Size(bytes int64) string { return amount.FormatBytes(float64(bytes)) }
