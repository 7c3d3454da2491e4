// Package secure builds the TLS and SASL of a node's listeners and of its connections to other nodes, and keeps both in step
// with changed files and the dynamic configuration.
package secure

import (
	"log/slog"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/network"
)

// Options are the settings of a node's security.
type Options struct {
	Static *config.Static
	Node   *config.Node
	// Config returns the configuration in effect, which is the file's until the dynamic one is known.
	Config func() *config.Effective
	// JavaProperties name the JAAS file, krb5.conf and the default truststore.
	JavaProperties map[string]string
	Clock          clock.Clock
	Logger         *slog.Logger
	TLSLogger      *slog.Logger // for loading and reloading key stores
}

// Security holds the keys and login state of one node.
type Security struct {
	o      Options
	tls    tlsSources
	logins logins
	open   openListeners
	// checked holds what CheckListeners has built, by listener.
	checked map[string]network.Security
	offline bool // see CheckListeners

	clusterID string
	metalog   *metalog.Log
}

// New reads no file: keys and login settings are loaded when a listener or a peer first needs them.
func New(o Options) *Security { return &Security{o: o} }

// Attach provides the metadata that holds SCRAM credentials and tokens. It must precede BuildListener and Validate.
func (sec *Security) Attach(clusterID string, log *metalog.Log, images *quorum.Images) {
	sec.clusterID, sec.metalog, sec.logins.credentials.images = clusterID, log, images
}

// Reconfigure takes a changed dynamic configuration. It opens and closes the listeners of clients, and calls warn for each
// setting that does not take effect. Clients is nil on a controller.
func (sec *Security) Reconfigure(c *config.Effective, clients network.Service, warn func(key, value, why string)) {
	sec.logins.mu.Lock()
	defer sec.logins.mu.Unlock()
	sec.relisten(c, clients)
	sec.warnOfListenerChanges(c, warn)
	sec.updateTLS(c)
	sec.updateLogins(c, clients, warn)
}

func ms(n int64) time.Duration { return clock.Duration(n, time.Millisecond) }
