package lifecycle

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestBrokerLacksAControllerOnlyAfterALongOutage(t *testing.T) {
	for name, setOutage := range map[string]func(f *fake, isOn bool){
		"no response": func(f *fake, isOn bool) { f.down = isOn },
		"no leader": func(f *fake, isOn bool) {
			f.beat = 0
			if isOn {
				f.beat = kerr.NotController.Code
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &fake{imgs: newImages(30)}
			l := newLifecycle(f)
			defer run(t, l)()
			<-l.Running()
			expect := func(length time.Duration, want bool) {
				t.Helper()
				for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
					if l.LacksController() != want {
						t.Fatalf("%s: at %s, want %t", name, time.Now().Format("04:05.0"), want)
					}
				}
			}
			for range 10 { // failovers do not add up
				f.set(func() { setOutage(f, true) })
				expect(2500*time.Millisecond, false)
				f.set(func() { setOutage(f, false) })
				expect(time.Second, false)
			}
			f.set(func() { setOutage(f, true) })
			time.Sleep(6 * time.Second) // synctest's clock
			expect(time.Minute, true)
			f.set(func() { setOutage(f, false) })
			time.Sleep(time.Second) // synctest's clock
			expect(time.Minute, false)
		})
	}
}
