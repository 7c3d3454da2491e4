package lifecycle

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/meaning"
)

// addTestimony tells the controller which brokers this one finds slow, unless it has no opinion.
func (l *Lifecycle) addTestimony(req *kmsg.BrokerHeartbeatRequest) error {
	if l.o.Testify == nil {
		return nil
	}
	testimony := l.o.Testify()
	if testimony.IsEmpty() {
		return nil
	}
	value, err := json.Marshal(testimony)
	if err != nil {
		return fmt.Errorf("encode the report on slow brokers: %w", err)
	}
	req.UnknownTags.Set(meaning.TestimonyTag, value)
	return nil
}
