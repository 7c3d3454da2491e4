package tlsconfig

import "strings"

// Authorities returns the certificates that client properties trust, as PEM, or "" if they name none. It reads no key.
func Authorities(properties map[string]string) (string, error) {
	s := Environment{}.selectSettings(properties)
	if s[keyTruststore] != "" {
		delete(s, keyInlineTrust) // as for Tool, the file wins
	}
	delete(s, keyKeystore)
	trusted, _, err := s.loadTrusted(s.readFiles().truststore)
	var text strings.Builder
	for _, cert := range trusted {
		text.WriteString(encodePEM("CERTIFICATE", cert.Raw))
	}
	return text.String(), err
}
