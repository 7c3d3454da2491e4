package secure

import (
	"crypto/rand"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/security/names"
	"weir/internal/common/security/sasl/scram"
	"weir/internal/node/network"
)

const (
	keyMappingRules = "ssl.principal.mapping.rules"
	keyReauth       = "connections.max.reauth.ms"
)

// ProtocolOf returns the security protocol of a listener.
func ProtocolOf(l config.Listener) network.Protocol {
	switch {
	case l.TLS() && l.SASL():
		return network.SASLSSL
	case l.SASL():
		return network.SASLPlaintext
	case l.TLS():
		return network.SSL
	}
	return network.Plaintext
}

// buildSecurity builds the encryption and authentication of a listener.
func (sec *Security) buildSecurity(c *config.Effective, l config.Listener, why purpose) (network.Security, error) {
	var s network.Security
	if l.TLS() {
		if err := sec.addTLS(&s, c, l); err != nil {
			return s, err
		}
	}
	if err := sec.addLogin(&s, c, l, why); err != nil {
		return s, err
	}
	if got := s.Protocol().String(); got != l.Protocol {
		return s, fmt.Errorf("listener %s: its settings give %s instead of %s", l.Name, got, l.Protocol)
	}
	if l.TLS() || l.SASL() {
		s.FailureDelay = ms(int64(c.Int("connection.failed.authentication.delay.ms")))
	}
	open := openListener{Listener: l, login: loginSettings(c, l), security: s}
	open.security.MechanismGrants = sec.open.grantMechanisms(open)
	sec.open.set(open)
	return open.security, nil
}

func (sec *Security) addTLS(s *network.Security, c *config.Effective, l config.Listener) error {
	settings := tlsSettings(c, l)
	source, err := sec.tls.open(l.Name, settings, sec.tlsOptions(l.Name, true))
	if err != nil {
		return err
	}
	s.TLS, s.TLSVerifiesClients = source.Server, true
	if _, own := settings[keyClientAuth]; l.SASL() && !own && !strings.EqualFold(c.String(keyClientAuth), "none") {
		sec.o.Logger.Warn("ssl.client.auth applies to a SASL_SSL listener only with the prefix listener.name.NAME.", "listener", l.Name)
	}
	return nil
}

// addLogin adds what gives a connection its principal: SASL, or else the rules for certificates.
func (sec *Security) addLogin(s *network.Security, c *config.Effective, l config.Listener, why purpose) error {
	if l.SASL() {
		return sec.addSASL(s, c, l, why)
	}
	if !l.TLS() {
		return nil
	}
	text, set := c.ForListener(l.Name)[keyMappingRules]
	if !set {
		text = c.String(keyMappingRules)
	}
	rules, err := names.ParseCertificateRules(text)
	if err != nil {
		return fmt.Errorf("listener %s: %s: %w", l.Name, keyMappingRules, err)
	}
	s.CertificatePrincipal = rules.Principal
	return nil
}

func (sec *Security) addSASL(s *network.Security, c *config.Effective, l config.Listener, why purpose) (err error) {
	const keyReceive = "sasl.server.max.receive.size"
	if s.Mechanisms, err = sec.serverMechanisms(c, l.Name, why); err != nil {
		return err
	}
	settings := c.ForListener(l.Name)
	number := func(key string, bits int, least, otherwise int64) (int64, error) {
		n, err := otherwise, error(nil)
		if text, set := settings[key]; set {
			n, err = strconv.ParseInt(strings.TrimSpace(text), 10, bits)
		}
		if err != nil || n < least {
			return 0, fmt.Errorf("listener %s: %s must be a %d-bit integer of at least %d", l.Name, key, bits, least)
		}
		return n, nil
	}
	size, err := number(keyReceive, 32, 1, int64(c.Int(keyReceive)))
	if err != nil {
		return err
	}
	s.MaxSASLBytes = int32(size)
	common, err := number(keyReauth, 64, 0, c.Long(keyReauth))
	if err != nil {
		return err
	}
	s.MaxSession, s.MechanismSessions = ms(common), map[string]time.Duration{}
	for _, m := range s.Mechanisms {
		limit, err := number(strings.ToLower(m.Name())+"."+keyReauth, 64, 0, common)
		if err != nil {
			return err
		}
		s.MechanismSessions[m.Name()] = ms(limit)
	}
	return nil
}

// WarnIfOpen logs a listener that other machines can use without authenticating.
func (sec *Security) WarnIfOpen(l network.Listener, bound net.Addr) {
	if a, ok := bound.(*net.TCPAddr); ok && a.IP.IsLoopback() {
		return
	}
	s := l.Security
	if s.RequiresLogin() {
		return
	}
	sec.o.Logger.Warn("this listener accepts connections from other machines without authentication; use SASL_SSL, or SSL with "+
		"ssl.client.auth=required", "listener", l.Name, "address", bound.String(), "protocol", s.Protocol().String())
}

// CheckListeners loads the keys and login settings that the file gives each listener. Offline, it contacts no identity provider.
func (sec *Security) CheckListeners(offline bool) []error {
	sec.logins.prepare.Do(func() { sec.logins.saltKey, sec.logins.saltErr = scram.NewSaltKey("", "", rand.Reader) })
	sec.logins.credentials.setLocal(new(localCredentials)) // no client logs in
	file := sec.o.Config()
	var errs []error
	sec.checked, sec.offline = map[string]network.Security{}, offline
	seen := map[string]bool{}
	for _, l := range sec.o.Node.Listeners {
		var err error
		if sec.checked[l.Name], err = sec.buildSecurity(file, l, toCheck); err == nil {
			continue
		}
		// Listeners share files, so compare without the listener's name.
		if cause := strings.TrimPrefix(err.Error(), "listener "+l.Name); !seen[cause] {
			errs, seen[cause] = append(errs, err), true
		}
	}
	return errs
}
