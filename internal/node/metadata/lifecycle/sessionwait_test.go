package lifecycle

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestWaitForAnOldSessionWarnsOnlyWhenItIsOverdue(t *testing.T) {
	const session = 9 * time.Second
	for wait, warnings := range map[time.Duration]int{session: 0, session + time.Second: 1, 5 * session / 2: 2} {
		synctest.Test(t, func(t *testing.T) {
			f := &fake{imgs: newImages(30), register: kerr.DuplicateBrokerRegistration.Code}
			f.imgs.register(5)
			var out strings.Builder
			l := newLifecycle(f)
			l.o.Session, l.o.Logger = session, slog.New(slog.NewTextHandler(&out, nil))
			stop := run(t, l)
			time.Sleep(wait) // synctest's clock
			stop()
			log := out.String()
			if strings.Count(log, "level=INFO") != 1 || strings.Count(log, "level=WARN") != warnings {
				t.Errorf("after %v, want one notice and %d warnings:\n%s", wait, warnings, log)
			}
		})
	}
}
