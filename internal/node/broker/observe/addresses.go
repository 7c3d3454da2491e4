package observe

import (
	"fmt"
	"iter"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// AddressReporter warns of registrations that the controller accepts although no connection can reach the broker.
type AddressReporter struct {
	Logger      *slog.Logger
	InterBroker string // this broker's inter-broker listener
	previous    map[string]bool
}

// Report logs each conflict between self and another unfenced broker once, for as long as it lasts.
func (a *AddressReporter) Report(self *image.Broker, brokers iter.Seq[*image.Broker]) {
	current := map[string]bool{}
	for other := range brokers {
		if other.ID == self.ID || other.Fenced || self.Fenced {
			continue
		}
		if conflict := a.findConflict(self, other); conflict != "" {
			if current[conflict] = true; !a.previous[conflict] {
				a.Logger.Warn(conflict)
			}
		}
	}
	a.previous = current
}

func (a *AddressReporter) findConflict(self, other *image.Broker) string {
	theirs, ok := other.Endpoint(a.InterBroker)
	if !ok {
		return fmt.Sprintf("broker %d does not advertise the inter-broker listener %s, so this broker cannot replicate from it; "+
			"use the same listener names on all brokers", other.ID, a.InterBroker)
	}
	if own, ok := self.Endpoint(a.InterBroker); ok && config.LocalOnly(theirs.Host) && !config.LocalOnly(own.Host) {
		return fmt.Sprintf("broker %d advertises the host %s for the inter-broker listener %s, which is valid only on its own machine; "+
			"unless all brokers share that machine, correct its advertised.listeners", other.ID, theirs.Host, a.InterBroker)
	}
	for _, own := range self.Endpoints {
		if e, ok := other.Endpoint(own.Name); ok && e.Port == own.Port && strings.EqualFold(e.Host, own.Host) {
			return fmt.Sprintf("broker %d advertises the same address as this broker, %s://%s, so connections reach only one of them; "+
				"give each its own in advertised.listeners", other.ID, e.Name, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		}
	}
	return ""
}
