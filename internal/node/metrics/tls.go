package metrics

import (
	"iter"
	"time"
)

// TLS is the state of one listener's keystore and truststore. The time of a store that is not configured is zero.
type TLS struct {
	KeystoreExpires   time.Time
	TruststoreExpires time.Time
	ReloadFailures    int64
	ReloadFailing     bool
}

var tlsTable = [...]desc{
	{"weir_tls_certificate_expiry_timestamp_seconds", "When the first certificate of a store in use expires.", []string{"listener", "store"}},
	{"weir_tls_reload_failures_total", "Changes of TLS files or settings that were refused.", []string{"listener"}},
	{"weir_tls_reload_failing", "1 while the present TLS files or settings are refused and older ones are in use.", []string{"listener"}},
}

// RegisterTLS exports what listeners yields at each scrape.
func (r *Registry) RegisterTLS(listeners iter.Seq2[string, TLS]) {
	r.show(tlsTable[:], func(e emitter) {
		for name, t := range listeners {
			for store, end := range map[string]time.Time{"keystore": t.KeystoreExpires, "truststore": t.TruststoreExpires} {
				if !end.IsZero() {
					e.gauge("weir_tls_certificate_expiry_timestamp_seconds", end.Unix(), name, store)
				}
			}
			failing := int64(0)
			if t.ReloadFailing {
				failing = 1
			}
			e.counter("weir_tls_reload_failures_total", t.ReloadFailures, name)
			e.gauge("weir_tls_reload_failing", failing, name)
		}
	})
}
