package connect

import "weir/internal/common/config"

// WithSettings returns o with the values of the node's configuration.
func (o Options) WithSettings(s *config.Static) Options {
	o.CredentialsDir = s.String(config.KeyMirrorCredentialsDir)
	return o
}
