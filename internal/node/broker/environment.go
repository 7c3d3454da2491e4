package broker

import (
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/node/broker/observe"
	"weir/internal/node/network"
	"weir/internal/node/network/peer"
)

// Environment replaces what a node takes from its machine besides the disk and the clock. A server uses the zero value.
type Environment struct {
	// Rand returns a new random source. Secrets do not come from it.
	Rand func() *rng.Source
	// Dial opens every connection to other nodes and clusters, and Listen binds the listeners of one role.
	Dial   peer.DialFunc
	Listen func(network.Options) (network.Service, error)
	// Adjust gets a pointer to a part's options just before they are used. It is for sizes and times that have no key.
	Adjust func(options any)
	// Inspect gets the parts once all are built, before any task runs.
	Inspect func(*observe.Node)
}

// Tuning holds the sizes and times of this package's own tasks.
type Tuning struct {
	ClockCheck    time.Duration // between two checks of the wall clock
	RecoveryDelay time.Duration // before logs are recovered in the background
	ReserveBytes  int64         // of disk space for the metadata log, on a node without logs

	RedirectProducers time.Duration // how long a busy transaction coordinator stays after its handover
}

func (e Environment) withDefaults() Environment {
	if e.Rand == nil {
		e.Rand = rng.System
	}
	if e.Dial == nil {
		e.Dial = peer.DialTCP
	}
	if e.Listen == nil {
		e.Listen = network.Listen
	}
	return e
}

// adjust returns options as Environment.Adjust leaves them.
func adjust[T any](b *Broker, options T) T {
	if b.o.Adjust != nil {
		b.o.Adjust(&options)
	}
	return options
}
