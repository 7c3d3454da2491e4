package config

import (
	"errors"
	"slices"
	"strings"

	"weir/internal/common/security/jaas"
)

// checkUndisclosed refuses a stored value in which provided text could reach a client or the log. Whoever may alter configs
// writes the text around a reference, so a key's being a password is not enough. The errors quote nothing.
func (p *providers) checkUndisclosed(k *Key, written, expanded string, provided []string) error {
	switch k.Name {
	case "ssl.keystore.certificate.chain", "ssl.truststore.certificates", "ssl.keystore.key":
		// A certificate that is written around a secret would carry it in a handshake.
		if slices.ContainsFunc(provided, func(text string) bool { return !strings.Contains(text, "-----BEGIN ") }) {
			return errors.New("a reference to a config provider must stand for whole PEM blocks")
		}
	case "sasl.jaas.config":
		if r := findReferences(written); len(r) == 1 && strings.Trim(written[:r[0].start]+written[r[0].end:], "; \t\r\n") == "" {
			return nil // the whole entry is the node's own
		}
		if len(provided) > 0 && !onlySecretsDiffer(p.mask(written), expanded) {
			return errors.New("in a stored JAAS entry only credentials may refer to a config provider: user_NAME, username, password, " +
				"clientId, clientSecret, and the passwords and PEM texts among ssl.*; write the other values themselves")
		}
	}
	return nil
}

// mask replaces the references to declared providers with a word.
func (p *providers) mask(value string) string {
	var b strings.Builder
	copied := 0
	for _, r := range findReferences(value) {
		if slices.Contains(p.names, r.provider) {
			b.WriteString(value[copied:r.start] + "provided")
			copied = r.end
		}
	}
	return b.String() + value[copied:]
}

// onlySecretsDiffer compares parsed entries, because a provided quote can move later text into another option.
func onlySecretsDiffer(masked, expanded string) bool {
	// An entry that cannot be parsed has no options. Package login reports that, without quoting it.
	written, _ := jaas.Parse(masked)
	modules, _ := jaas.Parse(expanded)
	for i, m := range modules {
		for name, value := range m.Options {
			if isCredentialOption(name) {
				continue
			}
			if i >= len(written) {
				return false
			}
			if was, ok := written[i].Options[name]; !ok || was != value {
				return false
			}
		}
	}
	return true
}

// isCredentialOption reports whether a listener never repeats the value of a JAAS option.
func isCredentialOption(name string) bool {
	if k, ok := Lookup(ScopeBroker, name); ok {
		return k.Sensitive && strings.HasPrefix(name, "ssl.")
	}
	return strings.HasPrefix(name, "user_") || slices.Contains([]string{"username", "password", "clientId", "clientSecret"}, name)
}
