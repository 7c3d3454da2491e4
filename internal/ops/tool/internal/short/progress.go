package short

import (
	"time"

	"weir/internal/common/base/escape"
	"weir/internal/ops/cli"
)

// NewProgressPrinter returns a function that shows progress on a terminal continuously, and elsewhere in a line now and
// then. Clear the status line at the end.
func NewProgressPrinter(e *cli.Env) func(text string) {
	const lineInterval = 10 * time.Second
	var printed time.Time
	return func(text string) {
		e.Status(escape.Text(text))
		if !e.Live && time.Since(printed) >= lineInterval {
			printed = time.Now()
			e.Errorf("%s", text)
		}
	}
}
