package container

import (
	"fmt"
	"slices"

	"weir/internal/common/config"
)

// CheckStillSecured refuses a pod that drops the logins or the TLS of its last run, whose listeners had the given
// protocols. Client certificates count as logins.
func CheckStillSecured(protocols []string, static *config.Static, node *config.Node) error {
	if slices.Contains(protocols, "PLAINTEXT") { // the data was open already
		return nil
	}
	hadLogins := slices.Contains(protocols, "SASL_SSL") || slices.Contains(protocols, "SASL_PLAINTEXT")
	hadTLS := slices.Contains(protocols, "SASL_SSL") || slices.Contains(protocols, "SSL")
	has := func(matches func(config.Listener) bool) bool {
		return slices.ContainsFunc(node.DataListeners(), matches)
	}
	lacksCertificates := func(l config.Listener) bool { return !l.TLS() || clientAuth(static, l) != "required" }
	var dropped string
	switch {
	case has(config.Listener.SASL):
		return nil
	case hadLogins && has(lacksCertificates):
		dropped = "auth"
	case hadTLS && !has(config.Listener.TLS):
		dropped = "tls"
	default:
		return nil
	}
	return fmt.Errorf("the chart's values turn off %s for the existing data. Apply the earlier values and then "+
		"delete the pods, or set allowWeakerSecurity=true to open the data", dropped)
}
