package tlsconfig

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	keyProtocols  = "ssl.enabled.protocols"
	keySuites     = "ssl.cipher.suites"
	keyClientAuth = "ssl.client.auth"
	keyHostCheck  = "ssl.endpoint.identification.algorithm"
)

// policy is what the settings say besides the stores.
type policy struct {
	minVersion       uint16
	maxVersion       uint16
	maxClientVersion uint16
	suites12         []uint16 // nil: Go's default
	suites13         []uint16 // nil: all
	clientAuth       tls.ClientAuthType
	checkHost        bool
	warnings         []string // what the settings allow and is not offered
}

func parsePolicy(s settings) (policy, error) {
	var p policy
	for _, parse := range []func(settings) error{p.parseVersions, p.parseSuites, p.parseClientVersion, p.parseChecks} {
		if err := parse(s); err != nil {
			return policy{}, err
		}
	}
	return p, nil
}

func (p *policy) parseVersions(s settings) error {
	names := s.list(keyProtocols)
	if names == nil {
		names = []string{"TLSv1.2", "TLSv1.3"}
	}
	var versions []uint16
	for _, name := range names {
		switch name {
		case "TLSv1.2":
			versions = append(versions, tls.VersionTLS12)
		case "TLSv1.3":
			versions = append(versions, tls.VersionTLS13)
		case "TLSv1.1", "TLSv1", "SSLv3", "SSLv2Hello": // Java accepts these names too, and has them disabled
			p.warnings = append(p.warnings, keyProtocols+": "+name+" is obsolete and not offered")
		default:
			return fmt.Errorf("%s: unknown protocol %q", keyProtocols, name)
		}
	}
	if versions == nil {
		return errors.New(keyProtocols + " must include TLSv1.2 or TLSv1.3")
	}
	p.minVersion, p.maxVersion = slices.Min(versions), slices.Max(versions)
	return nil
}

// parseClientVersion applies ssl.protocol, which limits only the client side, as in Java.
func (p *policy) parseClientVersion(s settings) error {
	switch name := s["ssl.protocol"]; strings.ToUpper(name) {
	case "", "TLS", "SSL", "TLSV1.3":
		p.maxClientVersion = p.maxVersion
	case "TLSV1.2":
		p.maxClientVersion = p.minVersion
	default:
		return fmt.Errorf("ssl.protocol=%q: it can be TLSv1.3, TLSv1.2 or TLS", name)
	}
	return nil
}

// parseSuites disables a TLS version that none of the listed suites belongs to, as Java does.
func (p *policy) parseSuites(s settings) error {
	names := s.list(keySuites)
	if names == nil {
		return nil
	}
	known := slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites())
	for _, name := range names {
		i := slices.IndexFunc(known, func(c *tls.CipherSuite) bool { return c.Name == name })
		switch {
		case !strings.HasPrefix(name, "TLS_") && !strings.HasPrefix(name, "SSL_"):
			return fmt.Errorf("%s: %q is not the standard name of a cipher suite", keySuites, name)
		case i < 0 || strings.Contains(name, "_RC4_") || strings.Contains(name, "_3DES_"):
			p.warnings = append(p.warnings, keySuites+": "+name+" is not supported and not offered")
		case slices.Contains(known[i].SupportedVersions, tls.VersionTLS13):
			p.suites13 = append(p.suites13, known[i].ID)
		default:
			p.suites12 = append(p.suites12, known[i].ID)
		}
	}
	if p.suites12 == nil {
		p.minVersion = tls.VersionTLS13
	}
	// crypto/tls always offers all suites of TLS 1.3 and nearly always picks this one.
	if p.maxVersion == tls.VersionTLS13 && !slices.Contains(p.suites13, tls.TLS_AES_128_GCM_SHA256) {
		p.maxVersion = tls.VersionTLS12
		if p.suites13 != nil {
			p.warnings = append(p.warnings, keySuites+": TLSv1.3 is not offered, because it needs TLS_AES_128_GCM_SHA256 in the list")
		}
	}
	if p.minVersion > p.maxVersion {
		return errors.New(keySuites + " has no supported suite for " + keyProtocols + " (TLSv1.3 needs TLS_AES_128_GCM_SHA256 in the list)")
	}
	return nil
}

// checkSuite ends a TLS 1.3 handshake that has agreed on a suite outside the list.
func (p *policy) checkSuite(state tls.ConnectionState) error {
	if state.Version == tls.VersionTLS13 && p.suites13 != nil && !slices.Contains(p.suites13, state.CipherSuite) {
		return fmt.Errorf("%s is not in %s", tls.CipherSuiteName(state.CipherSuite), keySuites)
	}
	return nil
}

func (p *policy) parseChecks(s settings) error {
	switch strings.ToLower(s[keyClientAuth]) {
	case "required":
		p.clientAuth = tls.RequireAnyClientCert // serverConfig verifies it
	case "requested":
		p.clientAuth = tls.RequestClientCert
	case "none", "":
	default:
		return fmt.Errorf("%s=%q: it can be required, requested or none", keyClientAuth, s[keyClientAuth])
	}
	algorithm, set := s[keyHostCheck]
	if algorithm != "" && !strings.EqualFold(algorithm, "https") {
		return fmt.Errorf("%s=%q: it can be https, or empty for no check of host names", keyHostCheck, algorithm)
	}
	p.checkHost = !set || algorithm != ""
	return nil
}
