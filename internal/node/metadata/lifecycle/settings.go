package lifecycle

import (
	"time"

	"weir/internal/common/config"
)

// WithSettings returns o with the configured settings.
func (o Options) WithSettings(s *config.Static) Options {
	o.Interval = s.Millis("broker.heartbeat.interval.ms")
	o.Session = s.Millis("broker.session.timeout.ms")
	return o
}

// RegistrationTimeout returns how long a start may wait for its registration before that counts as an error.
func RegistrationTimeout(s *config.Static) time.Duration {
	return s.Millis("initial.broker.registration.timeout.ms")
}

// ControlledShutdown reports whether a broker that stops should call Shutdown.
func ControlledShutdown(s *config.Static) bool { return s.Bool("controlled.shutdown.enable") }
