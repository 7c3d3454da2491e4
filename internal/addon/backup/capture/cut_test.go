package capture

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Each second, every application writes a record, and one of them commits and purges all that it has.
// Other topics take the rest of the rate, so that repeated cuts hardly get shorter.
func TestPurgesDoNotSpoilARateLimitedRun(t *testing.T) {
	const applications = 30
	for _, suffix := range []string{"-repartition", "-queue"} {
		runCase(t, suffix, func(r *rig) {
			var topics, bulk []*fakeTopic
			for i := range parallelFetches {
				bulk = append(bulk, r.create(fmt.Sprint("a", i), "x"))
			}
			for i := range applications {
				topic := r.create(fmt.Sprint("app", i, suffix), "x")
				topic.committed = 0
				topics = append(topics, topic)
			}
			r.o.BytesPerSecond = int64(len(r.a.batches[0])) * applications * 2
			seconds := 0
			began := time.Now()
			advance := func(string, kmsg.Response) {
				for ; seconds < int(time.Since(began).Seconds()); seconds++ {
					for _, topic := range topics {
						topic.write("x")
					}
					for _, topic := range bulk {
						topic.write(strings.Repeat("x", applications/len(bulk)))
					}
					purged := topics[seconds%applications]
					purged.committed = purged.end
					purged.start = purged.end
					purged.remove(0, purged.end)
				}
			}
			for range 3 {
				r.after = advance
				r.check(r.tryBackup(r.Context()))
				r.expect("faults", r.last.Point.Faults, "[]")
				for i, o := range r.last.Point.Groups[0].Offsets {
					log := r.last.Point.Topics[1+len(bulk)+i].Logs[0]
					r.expect("skips records of "+o.Topic, o.Offset < log.Start, false)
				}
				began = began.Add(-67 * time.Second)
			}
		})
	}
}
