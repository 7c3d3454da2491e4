package lifecycle

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

// addSlowness reports to the controller which brokers this one finds slow, unless it has no opinion.
func (l *Lifecycle) addSlowness(req *kmsg.BrokerHeartbeatRequest) error {
	if l.o.Slowness == nil {
		return nil
	}
	summary := l.o.Slowness()
	if summary.IsEmpty() {
		return nil
	}
	value, err := json.Marshal(summary)
	if err != nil {
		return fmt.Errorf("encode the report on slow brokers: %w", err)
	}
	req.UnknownTags.Set(meaning.SlownessTag, value)
	return nil
}
