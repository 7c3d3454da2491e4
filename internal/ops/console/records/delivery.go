package records

import (
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
)

// delivery follows the attempts to write one record, whose errors the library retries without reporting them.
type delivery struct {
	giveUp    func()
	isSent    atomic.Bool
	rejection atomic.Pointer[error]
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (d *delivery) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if client.IsRejection(err) && !d.isSent.Load() {
		d.rejection.Store(&err)
		d.giveUp()
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (d *delivery) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	if key == kmsg.Produce.Int16() && written > 0 {
		d.isSent.Store(true)
	}
}

// explainSilence returns the error for a record that was given up without a response.
func (d *delivery) explainSilence(partition int32) error {
	rejection := d.rejection.Load()
	if rejection != nil && !d.isSent.Load() {
		return fmt.Errorf("the record was not written: %w", *rejection)
	}
	return fmt.Errorf("the record was not acknowledged within %s but may still be written; check partition %d",
		ui.Duration(produceTimeout), partition)
}
