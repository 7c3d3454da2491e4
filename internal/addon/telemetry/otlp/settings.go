package otlp

import (
	"fmt"

	"weir/internal/common/config"
	"weir/internal/common/security/tlsconfig"
)

// WithSettings returns o with the configured settings, and loads the TLS files that they name.
func (o Options) WithSettings(s *config.Static) (Options, error) {
	o.Timeout, o.QueueBytes = s.Millis("weir.telemetry.otlp.timeout.ms"), s.Long("weir.telemetry.queue.bytes")
	var err error
	if o.Collector, err = s.Collector(); err != nil || o.Endpoint == nil || o.Endpoint.Scheme != "https" {
		return o, err
	}
	if o.TLS, err = tlsconfig.Client(sslKeys(s), tlsconfig.Environment{Logger: o.Logger}); err != nil {
		return o, fmt.Errorf("weir.telemetry.otlp.ssl.*: %w", err)
	}
	return o, nil
}

// sslKeys returns the collector's TLS settings as Kafka's ssl.* keys.
func sslKeys(s *config.Static) map[string]string {
	keys := map[string]string{}
	for store, path := range map[string]string{
		"ssl.truststore": s.String("weir.telemetry.otlp.ssl.truststore.location"),
		"ssl.keystore":   s.String("weir.telemetry.otlp.ssl.keystore.location"),
	} {
		if path != "" {
			keys[store+".location"], keys[store+".type"] = path, "PEM"
		}
	}
	return keys
}
