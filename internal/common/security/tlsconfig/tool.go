package tlsconfig

import (
	"crypto/tls"
	"strings"
)

// Tool is Client for a tool's properties, which are shared with Java clients: it logs and ignores what it cannot honour in full.
// That never goes below Client's defaults: TLS 1.2, Go's cipher suites, and a verified chain and host name.
func Tool(properties map[string]string, env Environment) (*tls.Config, error) {
	s := env.selectSettings(properties)
	ignore := func(key, cause string) {
		if s[key] != "" {
			env.Logger.Warn("ignoring a TLS setting", "key", key, "cause", cause)
		}
		delete(s, key)
	}
	delete(s, keyClientAuth) // a setting of servers
	if algorithm := properties[keyHostCheck]; algorithm != "" && !strings.EqualFold(s[keyHostCheck], "https") {
		ignore(keyHostCheck, "only an empty value turns the check of host names off")
	}
	accepted, warnings := settings{}, 0
	for _, key := range []string{keyProtocols, "ssl.protocol", keySuites} {
		accepted[key] = s[key]
		p, err := parsePolicy(accepted)
		switch {
		case err != nil:
			ignore(key, err.Error())
		case key == keySuites && len(p.warnings) > warnings: // the server may have only the suites that would be left out
			ignore(key, p.warnings[warnings])
		default:
			warnings = len(p.warnings)
		}
		accepted[key] = s[key]
	}
	if s[keyTruststore] != "" {
		ignore(keyInlineTrust, keyTruststore+" is set")
	}
	if s[keyKeystore] != "" {
		ignore(keyInlineChain, keyKeystore+" is set")
	}
	if s[keyInlineChain] == "" {
		ignore(keyInlineKey, keyKeystore+" is set, or "+keyInlineChain+" is not")
	}
	for _, key := range []string{"ssl.engine.factory.class", "ssl.provider"} {
		ignore(key, "Weir cannot load Java classes")
	}
	return env.client(s)
}
