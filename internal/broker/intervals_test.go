package broker

import (
	"fmt"
	"math"
	"testing"
	"time"

	"weir/internal/config"
)

// The controller and the metadata log add these to the time. An overflow makes "never" due at once, again and again.
func TestLongestMetadataIntervalsStayInTheFuture(t *testing.T) {
	for key, millis := range map[string]func(*config.Static) int64{
		"unclean.leader.election.interval.ms":     uncleanEvery,
		"leader.imbalance.check.interval.seconds": rebalanceEvery,
		"internal.metadata.delete.delay.millis":   func(s *config.Static) int64 { return metadataLimits(s).DeleteDelayMs },
	} {
		const node = "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=2@127.0.0.1:9093\n"
		s, _, err := config.Load("server.properties", fmt.Appendf(nil, "%s%s=%d\n", node, key, int64(math.MaxInt64)), nil)
		if err != nil {
			t.Fatal(err)
		}
		if d := time.Duration(millis(s)) * time.Millisecond; d < 365*24*time.Hour {
			t.Errorf("%s is due after %v", key, d)
		}
	}
}
